# klogfs in place of a Kafka broker. Build the image from Containerfile first, as docs/service.md says.
# Other containers connect to kafka:19092, and programs on the host to 127.0.0.1:9092.
services:
  kafka:
    image: klogfs
    command: [serve, --create, /data]
    environment:
      KLOGFS_LISTEN: 0.0.0.0:19092,0.0.0.0:9092
      KLOGFS_ADVERTISE: kafka:19092,127.0.0.1:9092
      # No login and no TLS, so the port is published to this machine only. All its users can connect.
      KLOGFS_INSECURE: "true"
      KLOGFS_TOPIC: orders:3
      KLOGFS_ALLOW_DELETE: "true"
      KLOGFS_ANY_REPLICATION_FACTOR: "true"
      KLOGFS_PROPERTY_NUM_PARTITIONS: "3"
    ports: ["127.0.0.1:9092:9092"]
    volumes: ["store:/data"]
    healthcheck:
      # podman-compose 1.0.3 runs this in a shell, which the image lacks. Use a later version.
      test: [CMD, klogfs, health]
      interval: 2s
      timeout: 10s
      retries: 30

  # Put your application here. This one prints the records of orders.
  client:
    image: klogfs
    command: [cat, --follow, "kafka://kafka:19092", orders]
    depends_on:
      kafka:
        condition: service_healthy

volumes:
  store:
