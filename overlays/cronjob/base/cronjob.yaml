# Runs `leeward advance` and `leeward check` inside a site. `leeward rbac --script` deploys them with their Secrets.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: leeward-advance
  namespace: leeward-shop-gitops
spec:
  schedule: "*/5 * * * *"
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 240
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 8
  jobTemplate:
    spec:
      # A Job fails if a person has to act, so alert on failed Jobs. The next run is the retry.
      backoffLimit: 0
      activeDeadlineSeconds: 1800
      # An alert on a failed Job fires for as long as the Job exists: until 30 minutes after the next run.
      ttlSecondsAfterFinished: 2100
      template:
        spec:
          serviceAccountName: leeward-advance
          restartPolicy: Never
          # The first process of a container ignores SIGTERM, so leeward must not be that process.
          shareProcessNamespace: true
          securityContext:
            # The image sets the user, and OpenShift assigns its own.
            runAsNonRoot: true
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: advance
              image: "leeward:0.6.0"
              terminationMessagePolicy: FallbackToLogsOnError
              command: [/bin/sh, -ec]
              args:
                - |
                  # leeward.yaml names each site by a context, so the service account needs a kubeconfig.
                  cat >"$KUBECONFIG" <<EOF
                  clusters:
                    - name: local
                      cluster:
                        server: https://$API_SERVER
                        certificate-authority: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
                  users:
                    - name: local
                      user:
                        tokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
                  contexts:
                    - name: |-
                        $LEEWARD_CONTEXT
                      context: {cluster: local, user: local}
                  EOF

                  if [ -s /etc/leeward/ca.crt ]; then
                    cat "${SSL_CERT_FILE:-/etc/ssl/certs/ca-certificates.crt}" /etc/leeward/ca.crt >/tmp/ca-bundle.crt
                    export SSL_CERT_FILE=/tmp/ca-bundle.crt GIT_SSL_CAINFO=/tmp/ca-bundle.crt
                  fi

                  # The token goes only to the server of the repository.
                  server=${REPOSITORY_URL%"/${REPOSITORY_URL#*://*/}"}
                  git clone --quiet --no-checkout \
                    --config "credential.$server.helper="'!f() { echo username=x-access-token; echo "password=$GITEA_TOKEN"; }; f' \
                    --config user.name=leeward --config user.email=leeward@localhost \
                    -- "$REPOSITORY_URL" /tmp/clone
                  cd /tmp/clone
                  exec leeward advance
              env:
                - name: REPOSITORY_URL
                  value: "https://git.example/shop/gitops.git"
                - name: LEEWARD_BASE
                  value: "main"
                - name: LEEWARD_FORGE
                  value: gitea
                - name: GITEA_TOKEN
                  valueFrom:
                    secretKeyRef: {name: leeward-forge, key: token}
                - name: GITEA_SERVER_URL
                  value: "https://git.example"
                - name: LEEWARD_PUSHGATEWAY
                  valueFrom:
                    secretKeyRef: {name: leeward-forge, key: pushgateway, optional: true}
                - name: LEEWARD_MINIO_ADMINS
                  valueFrom:
                    secretKeyRef: {name: leeward-forge, key: minio-admins, optional: true}
                # Tells your alerts how often to expect a run. Change it together with the schedule.
                - name: LEEWARD_INTERVAL
                  value: "5m"
                # Git gives up if the forge sends nothing for this many seconds.
                - name: GIT_HTTP_LOW_SPEED_TIME
                  value: "120"
                - name: GIT_HTTP_LOW_SPEED_LIMIT
                  value: "1"
                - name: API_SERVER
                  value: kubernetes.default.svc
                - name: KUBECONFIG
                  value: /tmp/kubeconfig
              resources:
                requests: {cpu: 100m, memory: 128Mi}
                limits: {memory: 1Gi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: [ALL]
              volumeMounts:
                - {name: tmp, mountPath: /tmp}
                - {name: forge-ca, mountPath: /etc/leeward, readOnly: true}
          volumes:
            - name: tmp
              emptyDir: {}
            - name: forge-ca
              secret:
                secretName: leeward-forge
                optional: true
                items: [{key: ca.crt, path: ca.crt}]
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: leeward-check
  namespace: leeward-shop-gitops
spec:
  schedule: "17 6 * * *"
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 43200
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 8
  jobTemplate:
    spec:
      # A Job fails if a person has to act, so alert on failed Jobs. The next run is the retry.
      backoffLimit: 0
      activeDeadlineSeconds: 21600
      # An alert on a failed Job fires for as long as the Job exists: until 30 minutes after the next run.
      ttlSecondsAfterFinished: 88200
      template:
        spec:
          serviceAccountName: leeward-advance
          restartPolicy: Never
          # The first process of a container ignores SIGTERM, so leeward must not be that process.
          shareProcessNamespace: true
          securityContext:
            # The image sets the user, and OpenShift assigns its own.
            runAsNonRoot: true
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: check
              image: "leeward:0.6.0"
              terminationMessagePolicy: FallbackToLogsOnError
              command: [/bin/sh, -ec]
              args:
                - |
                  # leeward.yaml names each site by a context, so the service account needs a kubeconfig.
                  cat >"$KUBECONFIG" <<EOF
                  clusters:
                    - name: local
                      cluster:
                        server: https://$API_SERVER
                        certificate-authority: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
                  users:
                    - name: local
                      user:
                        tokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
                  contexts:
                    - name: |-
                        $LEEWARD_CONTEXT
                      context: {cluster: local, user: local}
                  EOF

                  if [ -s /etc/leeward/ca.crt ]; then
                    cat "${SSL_CERT_FILE:-/etc/ssl/certs/ca-certificates.crt}" /etc/leeward/ca.crt >/tmp/ca-bundle.crt
                    export SSL_CERT_FILE=/tmp/ca-bundle.crt GIT_SSL_CAINFO=/tmp/ca-bundle.crt
                  fi

                  # The token goes only to the server of the repository.
                  server=${REPOSITORY_URL%"/${REPOSITORY_URL#*://*/}"}
                  git clone --quiet --no-checkout \
                    --config "credential.$server.helper="'!f() { echo username=x-access-token; echo "password=$GITEA_TOKEN"; }; f' \
                    --config user.name=leeward --config user.email=leeward@localhost \
                    -- "$REPOSITORY_URL" /tmp/clone
                  cd /tmp/clone
                  # An empty value tells the check that `advance` has no MinIO user either.
                  export LEEWARD_MINIO_ADMINS="${LEEWARD_MINIO_ADMINS-}"
                  exec leeward check
              env:
                - name: REPOSITORY_URL
                  value: "https://git.example/shop/gitops.git"
                - name: LEEWARD_BASE
                  value: "origin/main"
                - name: LEEWARD_FORGE
                  value: gitea
                - name: GITEA_TOKEN
                  valueFrom:
                    secretKeyRef: {name: leeward-forge, key: token}
                - name: GITEA_SERVER_URL
                  value: "https://git.example"
                - name: LEEWARD_PUSHGATEWAY
                  valueFrom:
                    secretKeyRef: {name: leeward-forge, key: pushgateway, optional: true}
                - name: LEEWARD_MINIO_ADMINS
                  valueFrom:
                    secretKeyRef: {name: leeward-forge, key: minio-admins, optional: true}
                # Git gives up if the forge sends nothing for this many seconds.
                - name: GIT_HTTP_LOW_SPEED_TIME
                  value: "120"
                - name: GIT_HTTP_LOW_SPEED_LIMIT
                  value: "1"
                - name: API_SERVER
                  value: kubernetes.default.svc
                - name: KUBECONFIG
                  value: /tmp/kubeconfig
              resources:
                requests: {cpu: 100m, memory: 128Mi}
                limits: {memory: 1Gi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: [ALL]
              volumeMounts:
                - {name: tmp, mountPath: /tmp}
                - {name: forge-ca, mountPath: /etc/leeward, readOnly: true}
          volumes:
            - name: tmp
              emptyDir: {}
            - name: forge-ca
              secret:
                secretName: leeward-forge
                optional: true
                items: [{key: ca.crt, path: ca.crt}]
