# These exist only in the stand-in clusters. The stand-in storages accept any key.
apiVersion: v1
kind: Secret
metadata:
  name: minio-a
  namespace: shop
data:
  AWS_ACCESS_KEY_ID: RVhBTVBMRUtFWUlE
  AWS_SECRET_ACCESS_KEY: RVhBTVBMRUtFWQ==
---
apiVersion: v1
kind: Secret
metadata:
  name: minio-b
  namespace: shop
data:
  AWS_ACCESS_KEY_ID: RVhBTVBMRUtFWUlE
  AWS_SECRET_ACCESS_KEY: RVhBTVBMRUtFWQ==
