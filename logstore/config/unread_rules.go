package config

// asKlogfs has the values that say what klogfs does, for the keys where Kafka's default doesn't.
var asKlogfs = map[string][]string{
	"broker.id":                        {"1", "-1"},
	"node.id":                          {"1"},
	"group.initial.rebalance.delay.ms": {"0"},
	"group.share.enable":               {"false"},
	"group.coordinator.rebalance.protocols": {
		"classic,consumer", "consumer,classic", "classic,consumer,streams", // the last one is Kafka's default
	},
}

// rules has the objections to other values than those and Kafka's defaults. The first rule with a prefix of the key counts.
var rules = []struct {
	prefixes  []string
	objection *Objection
}{
	{[]string{"listeners", "port", "host.name"}, &Objection{"use --listen HOST:PORT", true}},
	{[]string{"advertised."}, &Objection{"use --advertise HOST:PORT", true}},
	{[]string{"log.dir.failure."}, nil},
	{[]string{"log.dir"}, &Objection{"give the directory as an argument", true}},
	{[]string{"sasl.mechanism.", "security.inter.broker.", "ssl.endpoint."}, nil}, // between brokers
	{[]string{"ssl."}, &Objection{"use --tls-cert and --tls-key; logins need --users", true}},
	{[]string{"sasl.", "listener.name."}, &Objection{"use --users for logins, and --tls-cert for TLS", true}},
	{[]string{"listener.security."}, &Objection{Advice: "all listeners have the security of --users and --tls-cert"}},
	{[]string{"authorizer.", "super.users", "allow.everyone.", "principal."}, &Objection{"klogfs has no ACLs: leave this key out", true}},
	{[]string{"create.topic.policy.", "alter.config.policy."}, &Objection{"klogfs runs no Java classes: leave this key out", true}},
	{[]string{"remote.log.storage.system."}, &Objection{"klogfs has no tiered storage: leave this key out", true}},
	{[]string{"max.connections.", "max.connection."}, &Objection{Advice: "klogfs has only the limit of --max-connections"}},
	{[]string{"max.connections"}, &Objection{Advice: "use --max-connections"}},
	{[]string{"socket.request.max.bytes"}, &Objection{Advice: "use --max-request-size"}},
	{[]string{"queued.max.request.bytes"}, &Objection{Advice: "use --request-memory"}},
	{[]string{"connections.max.idle.ms"}, &Objection{Advice: "use --idle-timeout"}},
	{[]string{"max.decompressed."}, &Objection{Advice: "klogfs derives that limit from message.max.bytes"}},
	{[]string{"broker.id.generation."}, nil},
	{[]string{"node.id", "broker.id"}, &Objection{Advice: "klogfs is always node 1"}},
	{[]string{"group.initial.rebalance."}, &Objection{Advice: "klogfs never delays the first rebalance of a group"}},
	{[]string{"group.coordinator.rebalance.", "group.share.enable"}, &Objection{Advice: "klogfs has the protocols classic and consumer"}},
	{[]string{"offsets.retention.minutes"}, &Objection{Advice: "klogfs keeps commits until they are deleted"}},
	{[]string{"metric.reporters", "kafka.metrics."}, &Objection{Advice: "use --metrics-listen"}},
	{harmless, nil},
}

// harmless are prefixes of the keys whose values no client of one node notices.
var harmless = []string{
	// The cluster, and replication.
	"process.roles", "controller.", "controlled.shutdown.", "metadata.", "internal.metadata.", "zookeeper.", "inter.broker.",
	"broker.heartbeat.", "broker.session.", "initial.broker.", "reserved.broker.", "early.start.", "server.max.startup.", "replica.",
	"replication.", "follower.", "leader.", "auto.leader.", "unclean.leader.", "alter.log.dirs.", "request.timeout.",
	"transaction.state.log.", "offsets.commit.",
	// Threads, buffers and the timing of work in the background.
	"num.", "background.", "socket.", "queued.max.requests", "log.cleaner.io.", "log.flush.", "log.initial.", "offsets.load.",
	"offsets.topic.compression.", "group.coordinator.", "max.incremental.", "add.partitions.",
	"fetch.purgatory.", "producer.purgatory.", "delete.records.purgatory.", "transaction.abort.", "transaction.remove.",
	"group.consumer.assignment.", "group.consumer.assignor.", "group.consumer.regex.",
	// Bounds for the settings of single groups, which klogfs lacks.
	"group.consumer.min.", "group.consumer.max.session.", "group.consumer.max.heartbeat.", "group.consumer.max.assignment.",
	// The tuning of features that a client is refused when it asks for them.
	"share.", "group.share.", "group.streams.", "errors.deadletterqueue.", "remote.", "log.local.", "log.remote.", "quota.",
	"delegation.token.expiry.", "delegation.token.max.", "metrics.", "telemetry.", "unstable.", "log.message.downconversion.", "confluent.",
}
