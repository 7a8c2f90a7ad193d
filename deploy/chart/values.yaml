# docs/operate/helm.md describes scaling, lost volumes and upgrades.

image:
  repository: kvorum
  # Default: the chart's appVersion. Quote a tag such as 1.10, which YAML reads as 1.1.
  tag: ""
  pullPolicy: IfNotPresent
# Such as [{ name: registry }].
imagePullSecrets: []

# 1, 3, 5 or 7. Change it with `helm upgrade`, which adds or removes members, and never with `kubectl scale`.
members: 3

# An upgrade fails if a pod is not ready and restarting another would cost the quorum. A revision
# number skips this check for that revision of the release, and true skips it always.
skipQuorumCheck: false

# Per member.
storage:
  size: 8Gi
  # Default: the cluster's storage class. Use disks with low fsync latency.
  className: ""
resources:
  requests: { cpu: 250m, memory: 512Mi }
  limits: { memory: 2Gi }

# These also apply to the hook jobs.
nodeSelector: {}
tolerations: []

podAnnotations: {}
# Further volumes of the members, in the format of a pod's volumes and a container's volumeMounts.
extraVolumes: []
extraVolumeMounts: []

serviceAccount:
  create: false
  # Default: the release name if create is true, otherwise the namespace's default account.
  name: ""
  # Such as eks.amazonaws.com/role-arn.
  annotations: {}

# Needs the Prometheus Operator. The job label of the metrics is the release name.
serviceMonitor:
  enabled: false
  # Default: Prometheus's scrape interval.
  interval: ""
  # The labels by which your Prometheus selects monitors.
  labels: {}

# Above this database size, writes are rejected until space is freed.
quotaBackendBytes: 2147483648
autoCompactionRetention: 8h

# See docs/operate/maintenance.md.
maintenance:
  autoDefrag: false
  # Near the quota, compacts history older than minHistory, defragments and disarms the alarm.
  autoSpaceRecovery: false
  minHistory: 5m

# Continuous backup. Set url or claimName to enable it. See docs/operate/backup.md.
backup:
  # s3://BUCKET/PREFIX
  url: ""
  # An existing ReadWriteMany volume claim to back up to instead.
  claimName: ""
  # Default: 168h.
  retention: ""
  # Public age keys to encrypt the archive for.
  ageRecipients: []
  s3:
    # Default: AWS.
    endpoint: ""
    region: ""
    pathStyle: false
    # A secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
    credentialsSecret: ""
    # Instead of a secret: web-identity (see serviceAccount), container (EKS Pod Identity) or instance.
    credentialsSource: ""
    # Server-side encryption: AES256, aws:kms or aws:kms:dsse. Default: the bucket's setting.
    sse: ""
    sseKmsKeyId: ""

# Creates the cluster from an archive. It applies only to a new installation without data. See docs/operate/helm.md.
restore:
  enabled: false
  # Default: the archive of the backup section. backup.s3 applies in either case.
  from: ""
  # Required if several chains match.
  chain: ""
  # At most one of these. Default: the newest state.
  revision: 0
  index: 0
  time: ""
  keepRevisions: false
  # Also undoes later revocations of public keys, and later lock handovers.
  exact: false
  # A secret whose key `identity` is the age private key of an encrypted archive.
  ageIdentitySecret: ""

# A member with corrupt data replaces itself. Its volume needs space for a second copy of the data.
joinAfterDamage: false

# Recovers a cluster that has lost its quorum from one survivor. See docs/operate/helm.md.
recover:
  # The survivor's member ID. It takes a new ID, so it is recovered only once. Clear the value
  # afterwards, because it turns off the quorum check of upgrades.
  memberId: ""
  # Names of lost members whose peer URLs still accept connections, as behind a service mesh.
  assumeLost: []

# Writes the audit log to the containers' stdout. See docs/operate/audit.md.
audit:
  enabled: false
  # strict or drop.
  mode: strict
  # The contents of the policy file. Members reload it without a restart.
  policy: {}

# Serves the web console and the plain HTTP API on the client port. See docs/operate/console.md.
console:
  enabled: false
  readOnly: false

auth:
  # Required with rootPasswordSecret. If true, the members create the user root and enable authentication, so
  # clients must log in. If false, they leave authentication as it is.
  enabled: null
  # A secret whose key `password` is the password of the user root. If authentication is enabled, members need
  # it to join and to be removed, unless the common name in tlsSecret is a user with the root role.
  rootPasswordSecret: ""

# Additional ETCD_* variables, such as ETCD_LOG_LEVEL: debug. They override those that the chart sets.
# Quote values that YAML converts, such as off, 0600 and 1.10. $(NAME) is the value of another variable,
# or the value that the override replaces.
environment: {}

# A secret with tls.crt, tls.key and ca.crt, used for both client and peer connections. If empty, TLS is off.
# The certificate must allow server and client authentication and contain these DNS names. Replace
# cluster.local if your Kubernetes cluster uses another domain.
#   *.<release>-peers.<namespace>.svc
#   *.<release>-peers.<namespace>.svc.cluster.local
#   <release>.<namespace>.svc
#   localhost
# The peer port accepts only certificates that cover the first name, so do not give it to applications.
tlsSecret: ""
