package kerberos

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/credentials"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/types"

	"klogfs/internal/base/usertext"
)

// secret is the content of a keytab or of a ticket cache.
type secret struct {
	path, data string
	isKeytab   bool
}

// readSecret reads the keytab, or else the ticket cache.
func (s *Settings) readSecret(p profile) (secret, error) {
	var keytabErr error
	if s.UseKeytab {
		path := strings.TrimPrefix(expand(cmp.Or(s.Keytab, os.Getenv("KRB5_KTNAME"), p.setting("default_keytab_name"), "/etc/krb5.keytab")), "FILE:")
		data, err := usertext.ReadBytes(path, usertext.MaxSettings)
		if err == nil {
			return secret{path, string(data), true}, nil
		}
		if keytabErr = fmt.Errorf("can't read the Kerberos keytab: %w", usertext.HidePath(err)); !s.TryCache {
			return secret{}, keytabErr
		}
	}
	path, err := cachePath(cmp.Or(s.Cache, os.Getenv("KRB5CCNAME"), p.setting("default_ccache_name"), "/tmp/krb5cc_%{uid}"))
	if err != nil {
		return secret{}, cmp.Or(keytabErr, err)
	}
	data, err := usertext.ReadBytes(path, usertext.MaxSettings)
	if err != nil {
		return secret{}, cmp.Or(keytabErr, fmt.Errorf("can't read the Kerberos ticket cache: %w: run kinit, or give a keytab", err))
	}
	return secret{path, string(data), false}, nil
}

// expand replaces the parameters that krb5.conf has for paths.
func expand(path string) string {
	return strings.NewReplacer("%{uid}", strconv.Itoa(os.Getuid()), "%{euid}", strconv.Itoa(os.Geteuid()), "%{TEMP}", os.TempDir()).Replace(path)
}

// cachePath returns the file of a ticket cache.
func cachePath(name string) (string, error) {
	name = expand(name)
	switch kind, path, _ := strings.Cut(name, ":"); kind {
	case "FILE":
		return path, nil
	case "DIR":
		if file, ok := strings.CutPrefix(path, ":"); ok {
			return file, nil
		}
		primary, _ := os.ReadFile(filepath.Join(path, "primary")) // without it, the default applies
		return filepath.Join(path, cmp.Or(strings.TrimSpace(string(primary)), "tkt")), nil
	case "KCM", "KEYRING", "API", "MEMORY":
		return "", fmt.Errorf("the Kerberos ticket cache is of the type %s, but klogfs reads only files: export KRB5CCNAME=FILE:$HOME/.krb5cc, and run kinit again", kind)
	}
	return name, nil
}

// newClient returns a client that hasn't logged in yet.
func (s *Settings) newClient(p profile, from secret) (c *client.Client, err error) {
	defer func() {
		if recover() != nil { // gokrb5 believes the lengths in a file
			c, err = nil, damaged(from)
		}
	}()
	if from.isKeytab {
		return s.newKeytabClient(p, from)
	}
	var cache credentials.CCache
	if cache.Unmarshal([]byte(from.data)) != nil {
		return nil, damaged(from)
	}
	owner := cache.GetClientPrincipalName().PrincipalNameString()
	if s.Principal != "" && s.Principal != owner && s.Principal != owner+"@"+cache.GetClientRealm() {
		return nil, fmt.Errorf("the Kerberos tickets in %s are those of %s, not of the option principal: run kinit", from.path, owner)
	}
	ticket, ok := cache.GetEntry(types.NewPrincipalName(nametype.KRB_NT_SRV_INST, "krbtgt/"+cache.GetClientRealm()))
	if !ok || time.Now().After(ticket.EndTime) {
		return nil, fmt.Errorf("the Kerberos ticket in %s has expired: run kinit", from.path)
	}
	return client.NewFromCCache(&cache, p.config(), client.DisablePAFXFAST(true))
}

// damaged replaces the errors of gokrb5's parsers, which quote keys.
func damaged(s secret) error {
	if s.isKeytab {
		return fmt.Errorf("%s is no keytab, or is damaged: check it with klist -k", s.path)
	}
	return fmt.Errorf("%s is no ticket cache, or is damaged: run kinit", s.path)
}

// newKeytabClient takes the first principal of the keytab, unless the settings name one.
func (s *Settings) newKeytabClient(p profile, from secret) (*client.Client, error) {
	keys := keytab.New()
	if keys.Unmarshal([]byte(from.data)) != nil || len(keys.Entries) == 0 {
		return nil, damaged(from)
	}
	name, realm, _ := strings.Cut(cmp.Or(s.Principal, keys.Entries[0].Principal.String()), "@")
	realm = cmp.Or(realm, p.setting("default_realm"), keys.Entries[0].Principal.Realm)
	var kinds []int32
	for _, e := range keys.Entries {
		if _, err := crypto.GetEtype(e.Key.KeyType); err == nil && e.Principal.String() == name+"@"+realm {
			kinds = append(kinds, e.Key.KeyType)
		}
	}
	if len(kinds) == 0 {
		return nil, fmt.Errorf("the keytab %s has no usable key for the principal, but one for %s: check it with klist -ke", from.path, keys.Entries[0].Principal)
	}
	// The KDC encrypts its answer with the first type that the principal has, and may take a later one for the session key.
	inKeytab := slices.DeleteFunc(slices.Clone(aes), func(kind int32) bool { return !slices.Contains(kinds, kind) })
	if len(inKeytab) == 0 {
		inKeytab = kinds
	}
	c := p.config()
	c.LibDefaults.DefaultTktEnctypeIDs = slices.Concat(inKeytab, aes)
	return client.NewWithKeytab(name, realm, keys, c, client.DisablePAFXFAST(true)), nil // Active Directory lacks that extension
}
