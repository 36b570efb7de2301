package e2e

import (
	"testing"

	"klogfs/internal/test/fixture"
)

// ownerFunctions begins the scripts of TestServeAdmitsItsOwner. They run as root. The server runs as the user nobody, who owns
// the directory. The user daemon is a stranger.
const ownerFunctions = `set -euxo pipefail
trap '[ ! -e pid ] || kill -KILL "$(cat pid)"; cat log error' EXIT
as() { setpriv --reuid "$1" --regid nogroup --clear-groups "${@:2}"; }
fails() { if "$@" 2> error; then return 1; fi; }
serve() {
	address=$(as nobody ./klogfs serve --daemon --pid-file pid --log-file log --listen 127.0.0.1:0 --registry-listen 0 \
		--state-dir state --topic t "$@" 2> said)
	registry=$(jq -r .registry state/status.json)
}
stop() {
	kill "$(cat pid)"
	while [ -e pid ]; do sleep 0.01; done
}
ask_registry() { as "$1" curl -q --noproxy '*' -fsS --insecure "${@:2}" "$registry/subjects"; }
as nobody touch log error
`

// TestServeAdmitsItsOwner checks that without --users, --insecure or --temporary, only the server's user and root can connect.
func TestServeAdmitsItsOwner(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "/dev/fuse", "root", "bash", "setpriv", "unshare", "jq", "curl", "kcat", "openssl")
	for name, script := range map[string]string{
		"default": `serve --create data
			fails grep 'every user' said
			for user in nobody root; do
				echo $user | as $user ./klogfs produce kafka://$address t
				ask_registry $user
			done
			echo forged | fails as daemon kcat -b $address -t t -P -X message.timeout.ms=300
			fails as daemon kcat -b $address -t t -C -e -m 1
			fails ask_registry daemon
			for try in {1..20}; do fails as daemon ./klogfs health $address; done
			grep 'only its own user and root' error
			[ "$(./klogfs cat kafka://$address t | xargs)" = 'nobody root' ]
			stop
			grep 'refused: without --users or --insecure.*uid 1 (daemon)' log
			grep 'refused.* more, ' log`,

		"TLS is no login": `as nobody openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=klogfs \
				-keyout key.pem -out cert.pem
			serve --tls-cert cert.pem --tls-key key.pem --create data
			as nobody ./klogfs health $address
			ask_registry nobody
			fails as daemon ./klogfs health $address
			fails ask_registry daemon
			stop`,

		"flags": `serve --insecure --create data
			grep 'every user of this machine can read and write all topics' said
			as daemon ./klogfs health $address
			ask_registry daemon
			stop
			echo ana=secret > users
			serve --users users data
			as daemon ./klogfs health $address
			ask_registry daemon --user ana:secret
			stop
			TMPDIR=$PWD serve --temporary
			as daemon ./klogfs health $address
			ask_registry daemon
			stop`,

		"mount": `./klogfs mount --daemon --log-file log --allow-other --listen 127.0.0.1:0 --registry-listen 0 --create data mnt
			trap './klogfs umount mnt' EXIT
			address=$(jq -r .listen.address mnt/status.json)
			registry=$(jq -r .listen.registry mnt/status.json)
			./klogfs health $address
			ask_registry root
			fails as daemon ./klogfs health $address
			fails ask_registry daemon
			grep 'uid 1 (daemon)' log`,

		// A user namespace shows the users that it doesn't map as nobody.
		"user namespace": `fails unshare --map-user=65534 ./klogfs serve --listen 127.0.0.1:0 --create data -- true
			grep 'user namespace: give --users FILE .* or --insecure' error
			chown root . log
			address=$(unshare --map-root-user ./klogfs serve --daemon --pid-file pid --log-file log --listen 127.0.0.1:0 --create data)
			./klogfs health $address
			fails as daemon ./klogfs health $address
			stop
			grep 'every user outside' log`,
	} {
		t.Run(name, func(t *testing.T) {
			dir := dirOfNobody(t)
			fixture.WriteFile(t, dir+"/test.sh", []byte(ownerFunctions+script))
			mustRun(t, dir, "bash test.sh")
		})
	}
}
