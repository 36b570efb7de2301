package login

import (
	"fmt"
	"maps"
	"strings"
	"testing"
)

const (
	plainJAAS = "sasl.mechanism=PLAIN\nsasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "
	plainKcat = "sasl.mechanisms=plain\nsasl.username=ann\nsasl.password="
)

func TestSASLPasswords(t *testing.T) {
	for name, tt := range map[string]struct{ text, want string }{
		"quoted":             {plainJAAS + `username="ann" password=" a;b='//${c} ";`, " a;b='//${c} "},
		"single quotes":      {plainJAAS + `username='ann' password = 'a"b' ; `, `a"b`},
		"words and comments": {plainJAAS + `/* a */ username=ann /* b */ password=a-b_$; // c`, "a-b_$"},
		"escapes":            {plainJAAS + `username=ann password="\\\\\\"\\t\\101\\q\u00e4";`, "\\\"\tAqä"},
		"continued lines":    {plainJAAS + "\\\r\n  username=ann \\\n  password=a;\r\n", "a"},
		"kcat":               {plainKcat + `a\u\\n=#ä\` + "\nacks=1", `a\u\\n=#ä\`},
		"kcat with spaces":   {plainKcat + "a b \r\n", "a b"},
	} {
		t.Run(name, func(t *testing.T) {
			c := mustReadConfig(t, "security.protocol=sasl_plaintext \n"+tt.text)
			_, got, err := c.SASL().Authenticate(t.Context(), "")
			if want := "\x00ann\x00" + tt.want; err != nil || string(got) != want || c.current().tls != nil {
				t.Errorf("got %q, %v and TLS %v, want %q", got, err, c.current().tls, want)
			}
		})
	}
}

func TestSCRAM(t *testing.T) {
	for name, isToken := range map[string]bool{"SCRAM-SHA-256": false, "SCRAM-SHA-512": true} {
		c := mustReadConfig(t, fmt.Sprintf("security.protocol=SASL_SSL\nsasl.mechanism=%s\n"+
			"sasl.jaas.config=M required username=ann password=a tokenauth=%t;", name, isToken))
		if c.SASL().Name() != name || c.User() != "ann" || c.current().tls == nil {
			t.Errorf("%s: got %+v", name, c)
		}
		_, first, err := c.SASL().Authenticate(t.Context(), "")
		if err != nil || strings.Contains(string(first), "tokenauth=true") != isToken {
			t.Errorf("%s: the first message is %q, %v", name, first, err)
		}
	}
}

func TestSASLErrors(t *testing.T) {
	for name, tt := range map[string]struct{ text, want string }{
		"no mechanism":      {"sasl.password=secret", "sasl.mechanism: not set"},
		"unknown mechanism": {"sasl.mechanism=secret", "sasl.mechanism: must be"},
		"no password":       {plainKcat, "security.protocol: SASL needs"},
		"two passwords":     {plainJAAS + ";\nsasl.password=secret", "sasl.password: conflicts"},
		"no user":           {plainJAAS + "password=secret;", "sasl.jaas.config: needs the options"},
		"no module":         {"sasl.mechanism=PLAIN\nsasl.jaas.config=password=secret;", "sasl.jaas.config: expected a login module"},
		"open quote":        {plainJAAS + `password="secret;`, "sasl.jaas.config: byte 64: expected"},
		"no semicolon":      {plainJAAS + "password=secret", "sasl.jaas.config: byte 80: expected"},
		"two modules":       {plainJAAS + "; M required password=secret;", "sasl.jaas.config: unexpected text"},
	} {
		t.Run(name, func(t *testing.T) { checkConfigError(t, "security.protocol=SASL_SSL\n"+tt.text, tt.want) })
	}
}

// FuzzParseJAAS checks that options stay the same if they are written and parsed again.
func FuzzParseJAAS(f *testing.F) {
	f.Add(`a.Module required username="ann" password='a\'\101\n' tokenauth=true;`)
	f.Add("/* a */ M OPTIONAL // b\n a = \"\" ;")
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace
	f.Fuzz(func(t *testing.T, text string) {
		want, err := parseJAAS(text)
		if err != nil {
			return
		}
		text = "M required"
		for name, value := range want {
			text += fmt.Sprintf(` "%s"="%s"`, escape(name), escape(value))
		}
		if got, err := parseJAAS(text + ";"); err != nil || !maps.Equal(got, want) {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	})
}

// firstMessage returns what a client sends to log in.
func firstMessage(t *testing.T, c Config) string {
	t.Helper()
	_, message, err := c.SASL().Authenticate(t.Context(), "localhost:9092")
	if err != nil {
		t.Fatal(err)
	}
	return string(message)
}

func TestJAASFile(t *testing.T) {
	t.Setenv("KAFKA_OPTS", "-Xmx1g -Djava.security.auth.login.config="+writeConfig(t, "KafkaServer { M required username=broker password=b; };\r\n"+
		"/* KafkaClient { M required username=old password=b; }; */ // for tools\r\nKafkaClient {\r\n  a.PlainLoginModule required // }\r\n  username=\"ann\"\r\n  password=\"};\";\r\n};\r\n"))
	if got := firstMessage(t, mustReadConfig(t, "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN")); got != "\x00ann\x00};" {
		t.Errorf("got %q", got)
	}
}
