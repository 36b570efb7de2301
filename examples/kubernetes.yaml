# A pod in which klogfs mounts a cluster for another container. See docs/service.md.
#
# Both containers start at once, so the application waits for the file README. They also stop at once. If the application
# writes while it stops, make klogfs a sidecar: move it to initContainers, with restartPolicy: Always.
apiVersion: v1
kind: Pod
metadata:
  name: orders
spec:
  shareProcessNamespace: true # lets klogfs see the programs that use the mount
  containers:
    - name: klogfs
      image: localhost/klogfs
      imagePullPolicy: IfNotPresent
      args: [mount, --allow-other, "kafka://broker:9092", /mnt/kafka]
      securityContext:
        privileged: true # for /dev/fuse, and Bidirectional needs it
      volumeMounts:
        - {name: mounts, mountPath: /mnt, mountPropagation: Bidirectional}
    - name: app
      image: busybox
      imagePullPolicy: IfNotPresent
      command: [sh, -c, "until [ -e /mnt/kafka/README ]; do sleep 1; done; exec tail -f /mnt/kafka/orders-0/values"]
      volumeMounts:
        - {name: mounts, mountPath: /mnt, mountPropagation: HostToContainer}
  volumes:
    - name: mounts
      emptyDir: {}
