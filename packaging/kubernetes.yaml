# Three list servers in Kubernetes; see docs/servers/containers.md. Before you apply this file, set the image, and
# create the token that the servers and their clients share:
#   (umask 077; paxos keygen > token)
#   kubectl create secret generic paxos-token --from-file token
apiVersion: v1
kind: ConfigMap
metadata:
  name: paxos
data:
  servers: |
    paxos-0.paxos-peers:5000
    paxos-1.paxos-peers:5000
    paxos-2.paxos-peers:5000
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: paxos-defaults
data:
  # If all volumes are empty, the servers found a cluster. The optional ConfigMap paxos-founded overrides this.
  INIT: "true"
---
# The servers find each other here. They become ready only together, so their names must resolve before that.
apiVersion: v1
kind: Service
metadata:
  name: paxos-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: paxos
  ports:
    - {name: http, port: 5000}
---
# Clients reach the ready servers here.
apiVersion: v1
kind: Service
metadata:
  name: paxos
spec:
  selector:
    app.kubernetes.io/name: paxos
  ports:
    - {name: http, port: 5000}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: paxos
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: paxos
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: paxos
spec:
  replicas: 3 # the lines of the cluster file
  serviceName: paxos-peers
  podManagementPolicy: Parallel # the first server is not ready without a second one
  # With Parallel, a rolling update deletes a pod even while another is down (kubernetes#96218).
  # kubernetes-restart evicts the pods instead, which obeys the PodDisruptionBudget.
  updateStrategy:
    type: OnDelete
    rollingUpdate: null # removes the default from an existing StatefulSet
  selector:
    matchLabels:
      app.kubernetes.io/name: paxos
  template:
    metadata:
      labels:
        app.kubernetes.io/name: paxos
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # the variable PAXOS_PORT of the Service would set --port
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # One server on each node, so that no node has a majority. Remove this only for a test on fewer than three nodes.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: paxos
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: paxos
      containers:
        - name: paxos
          image: registry.example.org/paxos:v0.9.0
          args:
            - server
            - --cluster=/etc/paxos/servers
            - --node=$(POD_NAME).paxos-peers:5000
            - --data-dir=/data/store
            - --init-all=$(INIT)
            - --auto-rebuild
            - --token-file=/etc/paxos-token/token
          envFrom:
            - configMapRef: {name: paxos-defaults}
            - configMapRef: {name: paxos-founded, optional: true}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: PAXOS_DRAIN # until no node sends new connections to a pod that stops
              value: 10s
          ports:
            - {name: http, containerPort: 5000}
          # /healthz does not depend on other servers, so the loss of a majority restarts no pod.
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 900 # a start reads the log, or waits for a rebuild
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: {cpu: 500m, memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: cluster, mountPath: /etc/paxos, readOnly: true}
            - {name: token, mountPath: /etc/paxos-token, readOnly: true}
      volumes:
        - name: cluster
          configMap: {name: paxos}
        - name: token
          secret: {secretName: paxos-token, defaultMode: 0440} # the server reads it through fsGroup
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
