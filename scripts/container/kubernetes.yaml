# A secured cluster of three nodes for Kubernetes 1.31 or later. docs/operations/kubernetes.md says how to create its Secret and its image.
apiVersion: v1
kind: ConfigMap
metadata:
  name: quorate
data:
  # The nodes' addresses contain the namespace, so the StatefulSet's environment has them.
  quorate.ini: |
    [cluster]
    name = quorate

    [dataplane]
    link = host
    idle = thrifty
    election_timeout_ms = 1000

    [control]
    nodes = 1,2,3

    [security]
    key = /secrets/cluster.key

    [node 1]
    data = /data/1

    [node 2]
    data = /data/2

    [node 3]
    data = /data/3
---
# Gives each pod a name. A pod becomes ready only with a quorum, so its name must resolve before that.
apiVersion: v1
kind: Service
metadata:
  name: quorate
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: quorate}
  ports:
    - {name: node, port: 7100, protocol: UDP}
---
# Leads to a ready pod. Kafka's clients then learn the pods' names.
apiVersion: v1
kind: Service
metadata:
  name: quorate-client
spec:
  selector: {app.kubernetes.io/name: quorate}
  ports:
    - {name: http, port: 7180}
    - {name: kafka, port: 9092}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: quorate}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
spec:
  serviceName: quorate
  replicas: 3
  ordinals: {start: 1} # a pod's index is its node's number
  podManagementPolicy: Parallel # the first pod cannot become ready alone
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: quorate}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
  template:
    metadata:
      labels: {app.kubernetes.io/name: quorate}
    spec:
      terminationGracePeriodSeconds: 3600 # limits the wait of the node's preStop hook
      enableServiceLinks: false # their variables would begin with QUORATE_, as settings do
      automountServiceAccountToken: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: quorate}
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      volumes:
        - {name: config, configMap: {name: quorate}}
        - {name: key, secret: {secretName: quorate, defaultMode: 0440}}
        - {name: sockets, emptyDir: {}}
      # These are sidecars, which stop after the node. The daemon resolves the peers' names for the node while its hook waits.
      initContainers:
        - name: control
          image: &image quorate-dev
          imagePullPolicy: IfNotPresent
          restartPolicy: Always
          command: [quorate-controld, --node=$(NODE), --behind-nat]
          env: &env
            - name: NODE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            # A pod's own full name is in its /etc/hosts, so its start does not depend on DNS.
            - {name: DOMAIN, value: quorate.$(NAMESPACE).svc.cluster.local}
            # The certificates must also have the names of the Service for clients.
            - {name: SERVICE, value: quorate-client.$(NAMESPACE)}
            - {name: QUORATE_TLS_NAMES, value: "quorate-client,$(SERVICE).svc,$(SERVICE).svc.cluster.local"}
            # A pod may have addresses of both families, but Services and probes use only its primary one.
            - name: QUORATE_DATAPLANE_FAMILY
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            - {name: QUORATE_CONFIG, value: /config/quorate.ini}
            - {name: QUORATE_NODE_1_HOST, value: "quorate-1.$(DOMAIN):7100"}
            - {name: QUORATE_NODE_2_HOST, value: "quorate-2.$(DOMAIN):7100"}
            - {name: QUORATE_NODE_3_HOST, value: "quorate-3.$(DOMAIN):7100"}
            - {name: QUORATE_NODE_1_KAFKA, value: "quorate-1.$(DOMAIN):9092"}
            - {name: QUORATE_NODE_2_KAFKA, value: "quorate-2.$(DOMAIN):9092"}
            - {name: QUORATE_NODE_3_KAFKA, value: "quorate-3.$(DOMAIN):9092"}
          securityContext: &rights
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts: &mounts
            - {name: config, mountPath: /config}
            - {name: key, mountPath: /secrets}
            - {name: sockets, mountPath: /tmp}
            - {name: data, mountPath: /data}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
          readinessProbe:
            httpGet: {path: /readyz, port: 7180}
            periodSeconds: 2
            timeoutSeconds: 2
          # It passes without a quorum, which no restart would bring back.
          livenessProbe:
            httpGet: {path: /livez, port: 7180}
            timeoutSeconds: 5
            failureThreshold: 12
        - name: kafka
          image: *image
          imagePullPolicy: IfNotPresent
          restartPolicy: Always
          command: [quorate-kafka, --node=$(NODE), --loops=1]
          env: *env
          securityContext: *rights
          volumeMounts: *mounts
          resources:
            requests: {cpu: 100m, memory: 256Mi}
          readinessProbe:
            tcpSocket: {port: 9092}
            periodSeconds: 2
      containers:
        - name: node
          image: *image
          imagePullPolicy: IfNotPresent
          # The kubelet copies an edited ConfigMap into running pods. The hook needs the file that this release has accepted.
          command: [sh, -c, 'cat "$QUORATE_CONFIG" >/tmp/started.ini && exec quorated --node=$(NODE) --alive-file=/tmp/alive']
          # The file is absent during recovery, and then stays fresh while the cores poll, with or without a quorum.
          livenessProbe:
            exec:
              command: [sh, -c, 'test -z "$(find /tmp/alive -mmin +0.5)"']
            timeoutSeconds: 5
            terminationGracePeriodSeconds: 15 # a hung node does not get the hour of its preStop hook
          env: *env
          securityContext: *rights
          volumeMounts: *mounts
          resources:
            requests: {cpu: 500m, memory: 1Gi}
          # A rolling update ignores the disruption budget, and with Parallel it can delete a pod while another one is down.
          lifecycle:
            preStop:
              exec:
                command: [sh, -c, "until quorate node can-stop $NODE --force --config /tmp/started.ini; do sleep 1; done"]
