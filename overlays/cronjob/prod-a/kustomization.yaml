apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../base
  - rbac.yaml
patches:
  - patch: |
      apiVersion: batch/v1
      kind: CronJob
      metadata:
        name: leeward-advance
        namespace: leeward-shop-gitops
      spec:
        jobTemplate:
          spec:
            template:
              spec:
                containers:
                  - name: advance
                    env:
                      - name: LEEWARD_CONTEXT
                        value: "prod-a"
