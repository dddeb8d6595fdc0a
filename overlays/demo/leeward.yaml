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
  "eu:shop/db": {context: demo-eu}
  "us:shop/db": {context: demo-us}
