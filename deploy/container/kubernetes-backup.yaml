# SPDX-License-Identifier: Apache-2.0
#
# A daily encrypted backup of the cluster of kubernetes.yaml to S3. It needs the Secrets
# "quorate-backup" and "quorate-backup-key". Put BACKUP_LOCATION, QUORATE_USER, QUORATE_PASSWORD and the
# AWS variables into backup.env, and alert on kube_cronjob_status_last_successful_time.
#
#   kubectl create secret generic quorate-backup --from-env-file backup.env
#   kubectl create secret generic quorate-backup-key --from-file backup.key
apiVersion: batch/v1
kind: CronJob
metadata:
  name: quorate-backup
spec:
  schedule: "0 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 7400
            runAsGroup: 7400
            fsGroup: 7400
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              image: localhost/quorate
              imagePullPolicy: IfNotPresent
              command:
                - sh
                - -ec
                - |
                  set -- "$BACKUP_LOCATION" --key-file /etc/quorate/backup.key
                  quorate backup "$@"
                  quorate backup prune "$@" --before 2d --keep-daily 7 --keep-weekly 4 || pruned=$?
                  quorate backup verify "$@"
                  exit "${pruned:-0}"
              envFrom:
                - secretRef: {name: quorate-backup}
              env:
                - name: NAMESPACE
                  valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
                - name: QUORATE_ENDPOINTS
                  value: quorate-0.quorate.$(NAMESPACE).svc:7400,quorate-1.quorate.$(NAMESPACE).svc:7400
                - {name: QUORATE_TLS_CA, value: /etc/quorate/ca.crt}
              resources:
                requests: {cpu: 500m, memory: 512Mi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: temporary, mountPath: /tmp}
                - {name: secrets, mountPath: /etc/quorate, readOnly: true}
          volumes:
            - {name: temporary, emptyDir: {}}
            - name: secrets
              projected:
                defaultMode: 0440
                sources:
                  - secret: {name: quorate, items: [{key: ca.crt, path: ca.crt}]}
                  - secret: {name: quorate-backup-key}
