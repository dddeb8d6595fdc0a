# Minimal stand-ins for the CRDs of Percona Everest. They validate nothing.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: databaseclusters.everest.percona.com
spec:
  group: everest.percona.com
  names: {kind: DatabaseCluster, plural: databaseclusters, singular: databasecluster}
  scope: Namespaced
  versions:
    - name: v1alpha1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec: {type: object, x-kubernetes-preserve-unknown-fields: true}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: backupstorages.everest.percona.com
spec:
  group: everest.percona.com
  names: {kind: BackupStorage, plural: backupstorages, singular: backupstorage}
  scope: Namespaced
  versions:
    - name: v1alpha1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec: {type: object, x-kubernetes-preserve-unknown-fields: true}
