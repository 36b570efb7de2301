# shellcheck shell=bash
# compose.sh ROOT DIST: runs examples/compose.yaml. This is the first process of new namespaces.
ip link set lo up
mount -t tmpfs tmpfs /run
podman build --quiet --file "$1/examples/Containerfile" --tag klogfs "$2"
file=$1/examples/compose.yaml
# Debian's podman-compose puts a shell before a health check. This gives Podman the check as later versions do.
cat > podman-without-shell <<'END'
#!/bin/bash
words=()
for word; do
	[[ $word != '/bin/sh -c '* ]] || word=$(jq -cn --arg line "${word#/bin/sh -c }" '$line | split("\u0027 \u0027")')
	words+=("$word")
done
exec podman "${words[@]}"
END
chmod +x podman-without-shell
compose() { podman-compose --podman-path "$PWD/podman-without-shell" --project-name example --file "$file" "$@"; }
trap 'podman logs example_kafka_1 || true; podman rm --all --force --time 0' EXIT
soon() { timeout 120 bash -c "until $1; do sleep 0.1; done"; }
healthy() {
	soon 'podman healthcheck run example_kafka_1' # without systemd, no timer does that
	[ "$(podman inspect --format '{{.State.Health.Status}}' example_kafka_1)" = healthy ]
}

compose up --detach kafka
healthy
compose up --detach --no-deps client
echo first | kcat -P -b 127.0.0.1:9092 -t orders
soon 'podman logs example_client_1 | grep -w first'
kcat -L -J -b 127.0.0.1:9092 | jq -e '.brokers[0].name == "127.0.0.1:9092" and (.topics[] | select(.topic == "orders").partitions | length) == 3'
[ "$(podman port example_kafka_1)" = '9092/tcp -> 127.0.0.1:9092' ]

# The volume keeps the records for a new container.
podman stop example_kafka_1
[ "$(podman inspect --format '{{.State.ExitCode}}' example_kafka_1)" = 0 ]
compose down --timeout 0
compose up --detach kafka
healthy
[ "$(kcat -C -b 127.0.0.1:9092 -t orders -e -q)" = first ]

# The image has a directory for a temporary store.
podman run --rm --network none klogfs serve --temporary --listen 127.0.0.1:9092 -- klogfs health
