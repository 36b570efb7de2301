package s3

import (
	"context"
	"strings"
	"sync"

	"github.com/aws/aws-sdk-go-v2/aws"

	"klogfs/internal/base/awslogin"
)

// credentials provides AWS's usual credentials. The SDK reads their files only once, but other programs renew the keys there.
type credentials struct {
	load func(context.Context) (aws.Config, error)

	mu       sync.Mutex
	provider aws.CredentialsProvider // nil if the settings must be read again
	last     aws.Credentials
}

// credentialsError says why there are no credentials.
type credentialsError struct{ error }

// Retrieve implements aws.CredentialsProvider.
func (c *credentials) Retrieve(ctx context.Context) (aws.Credentials, error) {
	var keys aws.Credentials
	provider, err := c.current(ctx)
	if err == nil {
		keys, err = provider.Retrieve(ctx)
	}
	if err != nil {
		return keys, credentialsError{awslogin.Explain(err)}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = keys
	return keys, nil
}

func (c *credentials) current(ctx context.Context) (aws.CredentialsProvider, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.provider == nil {
		settings, err := c.load(ctx)
		if err != nil {
			return nil, err
		}
		c.provider = settings.Credentials
	}
	return c.provider, nil
}

// forget makes the next request look for new credentials.
func (c *credentials) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.provider = nil
}

// source says where the last credentials are from. It returns "" if there never were any.
func (c *credentials) source() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	kind, file, _ := strings.Cut(c.last.Source, ": ")
	switch kind {
	case "EnvConfigCredentials":
		return "AWS_ACCESS_KEY_ID"
	case "SharedConfigCredentials":
		return file
	}
	return kind
}

// hide removes the secrets from the text of a service.
func (c *credentials) hide(text string) string {
	const shortest = 8 // a shorter one would match ordinary words
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, secret := range []string{c.last.SessionToken, c.last.SecretAccessKey} {
		if len(secret) >= shortest {
			text = strings.ReplaceAll(text, secret, "[hidden]")
		}
	}
	return text
}
