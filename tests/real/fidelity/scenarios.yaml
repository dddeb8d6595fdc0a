# The scenarios of the fidelity tests. Each one edits the live cluster and then merges a change in Git.
#
# objects       The keys of the objects in bases.yaml that are deployed first.
# live          Edits of the live cluster, in order: `do` is the operation, `as` the field manager, `on` the object.
# git           The change, as a JSON Merge Patch for each object. `null` removes an object, and a new key adds one.
# only          The controllers that the scenario applies to. The default is all.
# flux, argocd  A patch for the `spec` of the Kustomization or Application.
# variables     The data of a ConfigMap in Git, beside the owner. Its name is NAMESPACE.
# then          A further `flux` or `argocd` patch, or new `variables`, as a part of the change.
# namespace     The namespace that the manifests name. The default is the scenario's own, which the word NAMESPACE stands for.
# kustomizations  Further fields of `kustomization.yaml`, and further files, by path.
# exact         There is no drift, so the live effect must equal the change in Git.
# warnings      The ids of all warnings that an exact scenario has. The default is none.
# class         Includes the scenario in the default run, which has one scenario of each class.
- {name: nothing was edited, objects: [cr], git: {cr: {spec: {backup: {pitr: {enabled: false}}}}}}
- {name: nothing was edited and a storage comes, objects: [cr], git: {cr: {spec: {backup: {storages: {minio-b: {type: s3, s3: {bucket: dr, credentialsSecret: minio-b, endpointUrl: "https://minio.b.example:9000"}}}}}}}}
- {name: the schedules move under new names, objects: [cr], git: {cr: {spec: {backup: {schedule: [{name: daily-minio-a-1122, schedule: "0 3 * * *", retention: {type: count, count: 7, deleteFromStorage: true}, storageName: minio-a}, {name: weekly, schedule: "0 3 * * 6", retention: {type: count, count: 4, deleteFromStorage: true}, storageName: minio-a}]}}}}}
- {name: a size edited by hand, class: "a key of Git edited by hand", objects: [cr], live: [{do: merge, as: kubectl-edit, on: cr, body: {spec: {pxc: {size: 5}}}}], git: {cr: {spec: {backup: {pitr: {enabled: false}}}}}}
- {name: a size written by another controller, objects: [cr], live: [{do: merge, as: my-operator, on: cr, body: {spec: {pxc: {size: 5}}}}], git: {cr: {spec: {backup: {pitr: {enabled: false}}}}}}
- {name: a size applied by another applier, objects: [cr], live: [{do: apply, as: ops, on: cr, body: {spec: {pxc: {size: 5}}}}], git: {cr: {spec: {backup: {pitr: {enabled: false}}}}}}
- {name: a size edited by hand to what Git then says, objects: [cr], live: [{do: merge, as: kubectl-edit, on: cr, body: {spec: {pxc: {size: 5}}}}], git: {cr: {spec: {pxc: {size: 5}}}}}
- {name: a storage added by kubectl patch, class: "a storage added by hand", objects: [cr], live: [{do: merge, as: kubectl-patch, on: cr, body: {spec: {backup: {storages: {tmp: {type: s3, s3: {bucket: tmp}}}}}}}], git: {cr: {spec: {backup: {pitr: {enabled: false}}}}}}
- {name: a storage added by another controller, objects: [cr], live: [{do: merge, as: my-operator, on: cr, body: {spec: {backup: {storages: {tmp: {type: s3, s3: {bucket: tmp}}}}}}}], git: {cr: {spec: {backup: {pitr: {enabled: false}}}}}}
- {name: a storage added by another applier, objects: [cr], live: [{do: apply, as: ops, on: cr, body: {spec: {backup: {storages: {tmp: {type: s3, s3: {bucket: tmp}}}}}}}], git: {cr: {spec: {backup: {pitr: {enabled: false}}}}}}
- {name: a storage added by kubectl patch and then by Git alike, objects: [cr], live: [{do: merge, as: kubectl-patch, on: cr, body: {spec: {backup: {storages: {minio-b: {type: s3, s3: {bucket: dr}}}}}}}], git: {cr: {spec: {backup: {storages: {minio-b: {type: s3, s3: {bucket: dr}}}}}}}}
- {name: a storage added by kubectl patch and then by Git otherwise, objects: [cr], live: [{do: merge, as: kubectl-patch, on: cr, body: {spec: {backup: {storages: {minio-b: {type: s3, s3: {bucket: tmp, region: x}}}}}}}], git: {cr: {spec: {backup: {storages: {minio-b: {type: s3, s3: {bucket: dr}}}}}}}}
- {name: a storage added by another controller and then by Git otherwise, objects: [cr], live: [{do: merge, as: my-operator, on: cr, body: {spec: {backup: {storages: {minio-b: {type: s3, s3: {bucket: tmp, region: x}}}}}}}], git: {cr: {spec: {backup: {storages: {minio-b: {type: s3, s3: {bucket: dr}}}}}}}}
- {name: the endpoint patched by hand as the runbook says, objects: [cr], live: [{do: merge, as: kubectl-patch, on: cr, body: {spec: {backup: {storages: {minio-a: {s3: {endpointUrl: "https://minio.b.example:9000"}}}}}}}], git: {cr: {spec: {backup: {pitr: {enabled: false}}}}}}
- {name: a key added inside a storage of Git, class: "a key that Git lacks", objects: [cr], live: [{do: merge, as: kubectl-edit, on: cr, body: {spec: {backup: {storages: {minio-a: {s3: {forcePathStyle: true}}}}}}}], git: {cr: {spec: {backup: {pitr: {enabled: false}}}}}}
- {name: a schedule appended by hand, class: "a list of schedules edited", objects: [cr], live: [{do: json, as: kubectl-patch, on: cr, body: [{op: add, path: /spec/backup/schedule/-, value: {name: extra, schedule: "0 5 * * *", storageName: minio-a}}]}], git: {cr: {spec: {backup: {pitr: {enabled: false}}}}}}
- {name: a schedule removed by hand, objects: [cr], live: [{do: json, as: kubectl-patch, on: cr, body: [{op: remove, path: /spec/backup/schedule/1}]}], git: {cr: {spec: {backup: {pitr: {enabled: false}}}}}}
- {name: a schedule edited by hand while Git moves them, objects: [cr], live: [{do: json, as: kubectl-edit, on: cr, body: [{op: replace, path: /spec/backup/schedule/0/schedule, value: "0 6 * * *"}]}], git: {cr: {spec: {backup: {schedule: [{name: daily-x, schedule: "0 3 * * *", retention: {type: count, count: 7, deleteFromStorage: true}, storageName: minio-a}]}}}}}
- {name: a retention edited by another controller, objects: [cr], live: [{do: json, as: my-operator, on: cr, body: [{op: replace, path: /spec/backup/schedule/0/retention/count, value: 3}]}], git: {cr: {spec: {backup: {pitr: {enabled: false}}}}}}
- {name: an annotation added by hand, class: "an annotation added", objects: [cr], live: [{do: merge, as: kubectl-annotate, on: cr, body: {metadata: {annotations: {oncall: someone}}}}], git: {cr: {spec: {backup: {pitr: {enabled: false}}}}}}
- {name: an annotation added by another controller, objects: [cr], live: [{do: merge, as: my-operator, on: cr, body: {metadata: {annotations: {seen: "yes"}}}}], git: {cr: {spec: {backup: {pitr: {enabled: false}}}}}}
- {name: a label added by hand, objects: [cr], live: [{do: merge, as: kubectl-label, on: cr, body: {metadata: {labels: {paged: "yes"}}}}], git: {cr: {spec: {backup: {pitr: {enabled: false}}}}}}
- {name: an annotation of Git edited by hand, objects: [cr], live: [{do: merge, as: kubectl-edit, on: cr, body: {metadata: {annotations: {team: nobody}}}}], git: {cr: {spec: {backup: {pitr: {enabled: false}}}}}}
- {name: an annotation of Git removed by hand, objects: [cr], live: [{do: merge, as: kubectl-edit, on: cr, body: {metadata: {annotations: {team: null}}}}], git: {cr: {spec: {backup: {pitr: {enabled: false}}}}}}
- {name: a key of Git removed by hand, objects: [cr], live: [{do: json, as: kubectl-patch, on: cr, body: [{op: remove, path: /spec/haproxy/size}]}], git: {cr: {spec: {backup: {pitr: {enabled: false}}}}}}
- {name: a map of Git removed by hand, objects: [cr], live: [{do: json, as: kubectl-patch, on: cr, body: [{op: remove, path: /spec/backup/pitr}]}], git: {cr: {spec: {pxc: {size: 5}}}}}
- {name: a finalizer added by the operator, objects: [cr], live: [{do: merge, as: percona-xtradb-cluster-operator, on: cr, body: {metadata: {finalizers: [percona.com/delete-pxc-pods-in-order]}}}], git: {cr: {spec: {pxc: {size: 5}}}}}
- {name: the operator wrote to the spec, class: "the operator's own writes", objects: [cr], live: [{do: merge, as: percona-xtradb-cluster-operator, on: cr, body: {spec: {backup: {storages: {minio-a: {s3: {prefix: ""}}}}, initContainer: {}, pxc: {podDisruptionBudget: {maxUnavailable: 1}}}}}], git: {cr: {spec: {pxc: {size: 5}}}}}
- {name: the operator wrote the status, objects: [cr], live: [{do: merge, as: percona-xtradb-cluster-operator, on: cr, subresource: status, body: {status: {ready: 3, observedGeneration: 1}}}], git: {cr: {spec: {pxc: {size: 5}}}}}
- {name: Git drops a key, objects: [cr], git: {cr: {spec: {backup: {pitr: {timeBetweenUploads: null}}}}}}
- {name: Git drops a storage, objects: [cr], git: {cr: {spec: {backup: {storages: {minio-a-binlogs: null}}}}}}
- {name: Git drops a storage that was edited by hand, objects: [cr], live: [{do: merge, as: kubectl-edit, on: cr, body: {spec: {backup: {storages: {minio-a-binlogs: {s3: {region: eu}}}}}}}], git: {cr: {spec: {backup: {storages: {minio-a-binlogs: null}}}}}}
- {name: Git drops a storage that another controller edited, objects: [cr], live: [{do: merge, as: my-operator, on: cr, body: {spec: {backup: {storages: {minio-a-binlogs: {s3: {region: eu}}}}}}}], git: {cr: {spec: {backup: {storages: {minio-a-binlogs: null}}}}}}
- {name: Git drops a key that another applier shares, objects: [cr], live: [{do: apply, as: ops, on: cr, body: {spec: {backup: {pitr: {timeBetweenUploads: 60}}}}}], git: {cr: {spec: {backup: {pitr: {timeBetweenUploads: null}}}}}}
- {name: Git drops the schedules, objects: [cr], git: {cr: {spec: {backup: {schedule: null}}}}}
- {name: Git drops an annotation, objects: [cr], git: {cr: {metadata: {annotations: {tier: null}}}}}
- {name: Git drops all annotations, objects: [cr], git: {cr: {metadata: {annotations: null}}}}
- {name: Git drops an annotation that another controller edited, objects: [cr], live: [{do: merge, as: my-operator, on: cr, body: {metadata: {annotations: {tier: silver}}}}], git: {cr: {metadata: {annotations: {tier: null}}}}}
- {name: Git writes a quantity in another way, objects: [cr], git: {cr: {spec: {pxc: {volumeSpec: {persistentVolumeClaim: {resources: {requests: {storage: 6144Mi}}}}}}}}}
- {name: Git adds a field that the CRD lacks, class: "an undeclared field", only: [flux, argocd-ssa], objects: [cr], git: {cr: {spec: {backup: {enabled: true, pitr: {enabled: false}}}}}}
- {name: Git brings empty maps and lists, objects: [cr], git: {cr: {spec: {pxc: {nodeSelector: {}, tolerations: []}}}}}
- {name: Git leaves a default out of a list, class: "defaults", objects: [cr], git: {cr: {spec: {backup: {schedule: [{name: daily, schedule: "0 3 * * *", retention: {type: count, count: 7}, storageName: minio-a}]}}}}}
- {name: last-applied was taken away and Git drops a key, class: "last-applied is missing", objects: [cr], live: [{do: merge, as: kubectl-annotate, on: cr, body: {metadata: {annotations: {kubectl.kubernetes.io/last-applied-configuration: null}}}}], git: {cr: {spec: {backup: {pitr: {timeBetweenUploads: null}}}}}}
- {name: two hands and an applier on one object, class: "two managers", objects: [cr], live: [{do: merge, as: kubectl-edit, on: cr, body: {spec: {pxc: {size: 5}, backup: {storages: {tmp: {type: s3, s3: {bucket: tmp}}}}}}}, {do: apply, as: ops, on: cr, body: {spec: {backup: {storages: {tmp: {type: s3, s3: {bucket: tmp}}}}}}}, {do: merge, as: my-operator, on: cr, body: {metadata: {labels: {seen: "yes"}}}}], git: {cr: {spec: {haproxy: {size: 2}}}}}
- {name: the cluster was deleted by hand, objects: [cr, config], live: [{do: delete, on: cr}], git: {cr: {spec: {pxc: {size: 5}}}}}
- {name: a configuration was deleted by hand, objects: [cr, config], live: [{do: delete, on: config}], git: {cr: {spec: {pxc: {size: 5}}}}}
- {name: Git removes a configuration, class: "an object removed", objects: [cr, config], git: {config: null}}
- {name: Git removes a configuration that is deleted already, objects: [cr, config], live: [{do: delete, on: config}], git: {config: null}}
- {name: Git removes a configuration while pruning is off, objects: [cr, config], git: {config: null}, flux: {prune: false}, argocd: {syncPolicy: {automated: {prune: false}}}}
- {name: a new configuration, objects: [cr], git: {fresh: {apiVersion: v1, kind: ConfigMap, metadata: {name: fresh}, data: {a: "1"}}}}
- {name: a new configuration that somebody made already, objects: [cr], live: [{do: create, as: kubectl-create, body: {apiVersion: v1, kind: ConfigMap, metadata: {name: fresh}, data: {a: "0", z: "9"}}}], git: {fresh: {apiVersion: v1, kind: ConfigMap, metadata: {name: fresh}, data: {a: "1"}}}}
- {name: a new configuration that somebody applied already, objects: [cr], live: [{do: create, as: kubectl-client-side-apply, body: {apiVersion: v1, kind: ConfigMap, metadata: {name: fresh, annotations: {kubectl.kubernetes.io/last-applied-configuration: "{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":\"fresh\"},\"data\":{\"a\":\"0\",\"z\":\"9\"}}\n"}}, data: {a: "0", z: "9"}}}], git: {fresh: {apiVersion: v1, kind: ConfigMap, metadata: {name: fresh}, data: {a: "1"}}}}
- {name: a new cluster beside the old, objects: [cr], git: {second: {apiVersion: pxc.percona.com/v1, kind: PerconaXtraDBCluster, metadata: {name: second}, spec: {crVersion: 1.20.0, backup: {schedule: [{name: daily, schedule: "0 3 * * *", retention: {type: count, count: 3}, storageName: x}], storages: {x: {type: s3, s3: {bucket: b}}}}}}}}
- {name: a configuration edited by hand, objects: [config], live: [{do: merge, as: kubectl-edit, on: config, body: {data: {a: "9", c: "3"}}}], git: {config: {data: {b: "20"}}}}
- {name: a configuration edited by a controller, objects: [config], live: [{do: merge, as: my-operator, on: config, body: {data: {a: "9", c: "3"}}}], git: {config: {data: {b: "20"}}}}
- {name: Git drops a key of a configuration, objects: [config], live: [{do: merge, as: kubectl-edit, on: config, body: {data: {c: "3"}}}], git: {config: {data: {b: null}}}}
- {name: a pending claim grows, objects: [claim, config], git: {claim: {spec: {resources: {requests: {storage: 2Gi}}}}}}
- {name: a claim gets another class, class: "what cannot be changed", objects: [claim], git: {claim: {spec: {storageClassName: fast}}}}
- {name: a claim gets a label, objects: [claim], git: {claim: {metadata: {labels: {owner: dba}}}}}
- {name: a quantity of a claim is written in another way, objects: [claim], git: {claim: {spec: {resources: {requests: {storage: 1024Mi}}}}}}
- {name: an autoscaler set replicas that Git has, objects: [workload], live: [{do: merge, as: hpa, on: workload, subresource: scale, body: {spec: {replicas: 4}}}], git: {workload: {spec: {template: {spec: {terminationGracePeriodSeconds: 10}}}}}}
- {name: an autoscaler set replicas that Git leaves open, class: "another manager", objects: [scaled], live: [{do: merge, as: hpa, on: scaled, subresource: scale, body: {spec: {replicas: 4}}}], git: {scaled: {metadata: {labels: {a: b}}}}}
- {name: Git gives replicas up to an autoscaler, objects: [workload], live: [{do: merge, as: hpa, on: workload, subresource: scale, body: {spec: {replicas: 4}}}], git: {workload: {spec: {replicas: null}}}}
- {name: Git gives replicas up and nobody takes them, objects: [workload], git: {workload: {spec: {replicas: null}}}}
- {name: an environment variable set by hand, objects: [workload], live: [{do: strategic, as: kubectl-set, on: workload, body: {spec: {template: {spec: {containers: [{name: main, env: [{name: C, value: "3"}]}]}}}}}], git: {workload: {metadata: {labels: {a: b}}}}}
- {name: an environment variable of Git edited by hand, objects: [workload], live: [{do: strategic, as: kubectl-set, on: workload, body: {spec: {template: {spec: {containers: [{name: main, env: [{name: A, value: "9"}]}]}}}}}], git: {workload: {metadata: {labels: {a: b}}}}}
- {name: Git drops an environment variable, objects: [workload], git: {workload: {spec: {template: {spec: {containers: [{name: main, image: "example.test/front:2", args: [serve], env: [{name: A, value: "1"}], resources: {requests: {cpu: 100m}}}]}}}}}}
- {name: a sidecar injected by a controller, objects: [workload], live: [{do: strategic, as: injector, on: workload, body: {spec: {template: {spec: {containers: [{name: side, image: "example.test/side:1"}]}}}}}], git: {workload: {metadata: {labels: {a: b}}}}}
- {name: a selector changes, objects: [workload, config], git: {workload: {spec: {selector: {matchLabels: {app: other}}, template: {metadata: {labels: {app: other}}}}}}}
- {name: a port added by hand, objects: [service], live: [{do: strategic, as: kubectl-edit, on: service, body: {spec: {ports: [{name: extra, port: 8080, targetPort: 8080, protocol: TCP}]}}}], git: {service: {metadata: {labels: {a: b}}}}}
- {name: a port changes in Git, objects: [service], git: {service: {spec: {ports: [{name: mysql, port: 3307, targetPort: 3306, protocol: TCP}, {name: admin, port: 33062, targetPort: 33062, protocol: TCP}]}}}}
- {name: a service got another type by hand, objects: [service], live: [{do: merge, as: kubectl-edit, on: service, body: {spec: {sessionAffinity: ClientIP}}}], git: {service: {metadata: {labels: {a: b}}}}}
- {name: a rule added by hand, objects: [role], live: [{do: json, as: kubectl-edit, on: role, body: [{op: add, path: /rules/-, value: {apiGroups: [""], resources: [secrets], verbs: [get]}}]}], git: {role: {metadata: {labels: {a: b}}}}}
- {name: a cron suspended by hand, objects: [job], live: [{do: merge, as: kubectl-patch, on: job, body: {spec: {suspend: true}}}], git: {job: {spec: {schedule: "0 5 * * *"}}}}
- {name: a budget edited by hand, objects: [budget], live: [{do: merge, as: kubectl-edit, on: budget, body: {spec: {maxUnavailable: 2}}}], git: {budget: {metadata: {labels: {a: b}}}}}
- {name: a Secret gets another value, class: "a Secret", objects: [keys, cr], git: {keys: {stringData: {AWS_SECRET_ACCESS_KEY: canary-other-key-9876543210}}}}
- {name: a Secret edited by hand, objects: [keys], live: [{do: merge, as: kubectl-edit, on: keys, body: {data: {AWS_SECRET_ACCESS_KEY: Y2FuYXJ5LWhhbmQtbWFkZQ==, EXTRA: Y2FuYXJ5LWV4dHJh}}}], git: {keys: {metadata: {labels: {a: b}}}}}
- {name: an owner reference set by a controller, objects: [config, cr], live: [{do: own, as: my-operator, on: config, owner: cr}], git: {config: {data: {b: "20"}}}}
- {name: Flux adds metadata, only: [flux], objects: [cr], flux: {commonMetadata: {labels: {fleet: one}, annotations: {by: flux}}}, git: {cr: {spec: {pxc: {size: 5}}}}}
- {name: Flux substitutes, only: [flux], objects: [cr, config], flux: {postBuild: {substitute: {size: big}}}, git: {config: {data: {b: "${size}"}}}}
- {name: Flux merges only, only: [flux], objects: [config], live: [{do: merge, as: kubectl-edit, on: config, body: {data: {c: "3"}}}], git: {config: {metadata: {annotations: {kustomize.toolkit.fluxcd.io/ssa: Merge}}, data: {b: "20"}}}}
- {name: Flux applies only what is absent, only: [flux], objects: [config], git: {config: {metadata: {annotations: {kustomize.toolkit.fluxcd.io/ssa: IfNotPresent}}, data: {b: "20"}}}}
- {name: Flux ignores an object, only: [flux], objects: [config], git: {config: {metadata: {annotations: {kustomize.toolkit.fluxcd.io/ssa: Ignore}}, data: {b: "20"}}}}
- {name: Flux leaves an object alone that says so live, only: [flux], objects: [config], live: [{do: merge, as: kubectl-annotate, on: config, body: {metadata: {annotations: {kustomize.toolkit.fluxcd.io/reconcile: disabled}}}}], git: {config: {data: {b: "20"}}}}
- {name: Flux keeps what is not to be pruned, only: [flux], objects: [cr, config], live: [{do: merge, as: my-operator, on: config, body: {metadata: {annotations: {kustomize.toolkit.fluxcd.io/prune: disabled}}}}], git: {config: null}}
- {name: Flux may force, class: "the controller's settings", only: [flux], objects: [workload], flux: {force: true}, git: {workload: {spec: {selector: {matchLabels: {app: other}}, template: {metadata: {labels: {app: other}}}}}}}
- {name: Argo CD ignores a field and respects that, only: [argocd, argocd-ssa], objects: [cr], argocd: {ignoreDifferences: [{group: pxc.percona.com, kind: PerconaXtraDBCluster, jsonPointers: [/spec/pxc/size]}], syncPolicy: {syncOptions: [RespectIgnoreDifferences=true]}}, live: [{do: merge, as: kubectl-edit, on: cr, body: {spec: {pxc: {size: 5}}}}], git: {cr: {spec: {pxc: {size: 7}, haproxy: {size: 2}}}}}
- {name: Argo CD ignores a field and overwrites it all the same, only: [argocd, argocd-ssa], objects: [cr], argocd: {ignoreDifferences: [{group: pxc.percona.com, kind: PerconaXtraDBCluster, jsonPointers: [/spec/pxc/size]}]}, live: [{do: merge, as: kubectl-edit, on: cr, body: {spec: {pxc: {size: 5}}}}], git: {cr: {spec: {haproxy: {size: 2}}}}}
- {name: Argo CD keeps what is not to be pruned, only: [argocd, argocd-ssa], objects: [cr, config], live: [{do: merge, as: my-operator, on: config, body: {metadata: {annotations: {argocd.argoproj.io/sync-options: Prune=false}}}}], git: {config: null}}
- {name: Argo CD applies one object on the server, only: [argocd], objects: [config], live: [{do: merge, as: kubectl-edit, on: config, body: {data: {c: "3"}}}], git: {config: {metadata: {annotations: {argocd.argoproj.io/sync-options: ServerSideApply=true}}, data: {b: null}}}}
- {name: Argo CD replaces an object, only: [argocd], objects: [config], live: [{do: merge, as: kubectl-edit, on: config, body: {data: {c: "3"}}}], git: {config: {metadata: {annotations: {argocd.argoproj.io/sync-options: Replace=true}}, data: {b: "20"}}}}
- {name: Argo CD ignores a field of a configuration and respects that, class: "the controller's settings", only: [argocd, argocd-ssa], objects: [config], argocd: {ignoreDifferences: [{group: "", kind: ConfigMap, jsonPointers: [/data/a]}], syncPolicy: {syncOptions: [RespectIgnoreDifferences=true]}}, live: [{do: merge, as: kubectl-edit, on: config, body: {data: {a: "9"}}}], git: {config: {data: {a: "7", b: "20"}}}}

# The settings with which an owner builds its folder.
- name: the owner patches fields beside the change
  class: "the owner's patches"
  exact: true
  warnings: [pitr-gap]
  objects: [cr, config, workload]
  flux: &patches
    patches:
    - {target: {kind: PerconaXtraDBCluster}, patch: "- {op: replace, path: /spec/pxc/size, value: 5}\n- {op: add, path: /spec/backup/backoffLimit, value: 3}"}
    - {patch: "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: NAMESPACE}, data: {a: patched}}"}
    - {target: {kind: Deployment}, patch: "{kind: Deployment, metadata: {name: any}, spec: {template: {spec: {containers: [{name: main, env: [{name: C, value: patched}]}]}}}}"}
  argocd: {source: {kustomize: *patches}}
  git: {cr: {spec: {backup: {pitr: {enabled: false}}}}, config: {data: {b: "20"}}, workload: {spec: {replicas: 3}}}
- name: a patch of the owner overrides a part of the change
  exact: true
  objects: [cr, config, workload]
  flux: *patches
  argocd: {source: {kustomize: *patches}}
  git: {cr: {spec: {pxc: {size: 7}, haproxy: {size: 2}}}, config: {data: {a: "10"}}}
- name: only the patches and images of the owner change
  class: "a change of the owner's settings"
  exact: true
  objects: [cr, config, workload]
  flux: *patches
  argocd: {source: {kustomize: *patches}}
  git: {}
  then:
    flux:
      patches: &other-patches
      - {target: {kind: PerconaXtraDBCluster}, patch: "- {op: replace, path: /spec/pxc/size, value: 7}"}
      images: [{name: example.test/front, newTag: "2"}]
    argocd: {source: {kustomize: {patches: *other-patches, images: ["example.test/front:2"]}}}
- name: the owner sets the namespace and the names
  exact: true
  warnings: [pitr-gap]
  objects: [cr, config]
  namespace: elsewhere
  kustomizations: {kustomization.yaml: {namespace: own, namePrefix: own-}}
  flux: {targetNamespace: NAMESPACE, namePrefix: eu-, nameSuffix: -blue}
  argocd: {source: {kustomize: {namespace: NAMESPACE, namePrefix: eu-, nameSuffix: -blue}}}
  git: {cr: {spec: {backup: {pitr: {enabled: false}}}}}
- name: the owner gets another prefix
  exact: true
  warnings: [deletes-objects]
  objects: [config]
  flux: {namePrefix: old-}
  argocd: {source: {kustomize: {namePrefix: old-}}}
  git: {}
  then: {flux: {namePrefix: new-}, argocd: {source: {kustomize: {namePrefix: new-}}}}
- name: the owner gets a component
  exact: true
  objects: [cr]
  kustomizations:
    large/kustomization.yaml:
      apiVersion: kustomize.config.k8s.io/v1alpha1
      kind: Component
      configMapGenerator: [{name: large, namespace: NAMESPACE, literals: [size=5]}]
      patches: [{target: {kind: PerconaXtraDBCluster}, patch: "- {op: replace, path: /spec/pxc/size, value: 5}"}]
  git: {}
  then: {flux: {components: [large]}, argocd: {source: {kustomize: {components: [large]}}}}
- name: the owner overrides a part of an image
  exact: true
  objects: [workload]
  kustomizations: {kustomization.yaml: {images: [{name: example.test/front, newName: mirror.test/front, newTag: own}]}}
  git: {}
  then: {flux: {images: [{name: example.test/front, newTag: "2"}]}, argocd: {source: {kustomize: {images: ["example.test/front:2"]}}}}
- name: the common metadata of the owner changes
  exact: true
  objects: [cr, config]
  flux: {commonMetadata: {labels: {fleet: one, old: label}, annotations: {team: platform}}}
  argocd: {source: {kustomize: {commonLabels: {fleet: one, old: label}, commonAnnotations: {by: argo}}}}
  git: {}
  then:
    flux: {commonMetadata: {labels: {fleet: two, old: null}, annotations: null}}
    argocd: {source: {kustomize: {commonLabels: {fleet: two, old: null}}}}
- name: Argo CD sets replicas and labels without selectors
  only: [argocd, argocd-ssa]
  exact: true
  objects: [workload]
  argocd: {source: {kustomize: {replicas: [{name: front, count: 4}]}}}
  git: {}
  then: {argocd: {source: {kustomize: {replicas: [{name: front, count: 1}], commonLabels: {fleet: one}, labelWithoutSelector: true, labelIncludeTemplates: true}}}}
- name: only a ConfigMap with variables changes
  class: "a change of variables"
  only: [flux]
  exact: true
  objects: [cr, config]
  variables: {size: "3", site: eu, zone: a}
  flux: &variables
    patches:
    - {target: {kind: PerconaXtraDBCluster}, patch: '- {op: replace, path: /spec/pxc/size, value: "${size}"}'}
    - {target: {kind: ConfigMap}, patch: '- {op: add, path: /data/host, value: "${site}-${zone:=none}.example"}'}
    postBuild: {substitute: {site: inline}, substituteFrom: [{kind: ConfigMap, name: NAMESPACE}]}
  git: {}
  then: {variables: {size: "5", site: us}}
- name: a variable of the owner changes beside those of a ConfigMap
  only: [flux]
  exact: true
  warnings: [pitr-gap]
  objects: [cr, config]
  variables: {size: "3", site: eu, zone: a}
  flux: *variables
  git: {cr: {spec: {backup: {pitr: {enabled: false}}}}}
  then: {flux: {postBuild: {substitute: {site: null, size: "7"}}}}
