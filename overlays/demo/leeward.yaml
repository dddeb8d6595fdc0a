version: 1
forge: github
readSecrets: true
targets:
  minio-b:
    type: s3
    endpoint: https://minio.b.example:9000
    bucket: pxc-dr
    region: us-east-1
    credentialsSecret: minio-b
clusters:
  "eu:shop/db": {context: demo-eu, operatorVersion: 1.19.0}
  "us:shop/db": {context: demo-us, operatorVersion: 1.19.0}
