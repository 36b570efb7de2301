package kerberos

import (
	"cmp"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/logintest"
)

func TestProfile(t *testing.T) {
	t.Chdir(t.TempDir())
	fixture.MkdirAll(t, "d")
	for name, text := range map[string]string{
		"krb5.conf": "\ufeffincludedir d\r\n[libdefaults]\r\n dns_canonicalize_hostname = fallback\r\n default_realm = LATER\r\n[realms]\r\n A.ORG = {\r\n" +
			"  auth_to_local_names = {\r\n   kdc = other\r\n  }\r\n  kdc = two:89 # a comment\r\n }\r\n[domain_realm]\r\n .A.org = A.ORG\r\n",
		"d/a.conf":     "[libdefaults]\ndefault_realm = A.ORG\ndns_lookup_kdc = no\n[realms]\nA.ORG = {\nkdc = one\n}\n",
		"d/a.conf.bak": "[realms]\nA.ORG = {\nkdc = old\n}\n",
		"loop":         "include loop",
	} {
		fixture.WriteFile(t, name, []byte(text))
	}
	p, err := readProfile("missing:krb5.conf")
	if err != nil {
		t.Fatal(err)
	}
	c := p.config()
	if c.LibDefaults.DefaultRealm != "A.ORG" || c.LibDefaults.DNSLookupKDC || c.ResolveRealm("b.a.org") != "A.ORG" ||
		len(c.Realms) != 1 || !slices.Equal(c.Realms[0].KDC, []string{"one:88", "two:89"}) {
		t.Errorf("got %+v", c)
	}
	if _, err := readProfile("loop"); err == nil || !strings.Contains(err.Error(), "includes itself") {
		t.Errorf("got %v for a loop", err)
	}
}

// TestTickets gets tickets from a real KDC. TestLogins in package interop shows them to a broker.
func TestTickets(t *testing.T) {
	kdc := logintest.NewKDC(t)
	kdc.Add("kafka/localhost")
	old, keytab := kdc.Add("ann"), kdc.NewKey("ann", "aes256-cts-hmac-sha384-192:normal")
	t.Chdir(t.TempDir())
	kdc.Run("kinit", "-k", "-t", keytab, "-c", "tickets", "ann")
	whole, err := os.ReadFile("tickets")
	if err != nil {
		t.Fatal(err)
	}
	fixture.WriteFile(t, "cut", whole[:len(whole)/2])
	fixture.WriteFile(t, "down.conf", []byte("[libdefaults]\nudp_preference_limit=1\n[realms]\n"+logintest.Realm+" = {\nkdc = "+kafkatest.ReserveAddr(t)+"\n}"))
	stale := kdc.Add("bob")
	kdc.NewKey("bob")
	begin := func(m *Mechanism) error {
		_, _, err := m.Authenticate(t.Context(), "LocalHost:9092")
		return err
	}
	newMechanism := func(s Settings) *Mechanism {
		s.Service, s.Config, s.UseKeytab = cmp.Or(s.Service, "kafka"), cmp.Or(s.Config, kdc.Config), s.Keytab != ""
		return New(s)
	}
	for s, want := range map[Settings]string{
		{Keytab: keytab}: "", {Keytab: keytab, Principal: "ann"}: "", {Cache: "FILE:tickets"}: "", {Keytab: "missing", TryCache: true, Cache: "tickets"}: "",
		{Keytab: keytab, Principal: "bob"}:    "no usable key for the principal, but one for ann@",
		{Keytab: keytab, Service: "other"}:    "doesn't know the broker's principal other/localhost",
		{Keytab: keytab, Config: "down.conf"}: ErrUnavailable.Error(),
		{Keytab: stale}:                       "get a new keytab",
		{Keytab: "tickets"}:                   "is no keytab",
		{Keytab: "missing"}:                   "can't read the Kerberos keytab: no such file",
		{Cache: "tickets", Principal: "bob"}:  "are those of ann",
		{Cache: "cut"}:                        "is damaged",
		{Cache: "missing"}:                    "run kinit",
		{Cache: "KCM:"}:                       "export KRB5CCNAME=FILE:",
	} {
		m := newMechanism(s)
		if err := begin(m); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) || err == nil && m.User() != "ann" {
			t.Errorf("%+v: got %v and the user %q, want %q", s, err, m.User(), want)
		}
	}
	m := newMechanism(Settings{Keytab: old})
	if begin(m) == nil {
		t.Error("an old key got a ticket")
	}
	if err := errors.Join(os.Rename(keytab, old), begin(m)); err != nil {
		t.Errorf("after the keytab was renewed: %v", err)
	}
}
