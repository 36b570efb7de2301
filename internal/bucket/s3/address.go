package s3

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"klogfs/internal/base/lazy"
	"klogfs/internal/base/location"
)

// maxPrefix leaves room for the keys of a backup within S3's 1,024 bytes.
const maxPrefix = 960

// bucketName also matches the names that S3 allowed in the past.
var bucketName = lazy.Regexp(`^[A-Za-z0-9][A-Za-z0-9._-]{1,254}$`)

type address struct {
	bucket string
	// prefix is empty, or ends with a slash.
	prefix string
}

func parseAddress(name string) (address, error) {
	const form = "write s3://BUCKET/PREFIX"
	if !location.IsBucket(name) {
		return address{}, errors.New("invalid address of a bucket: " + form)
	}
	name = location.Show(name)
	bucket, prefix, _ := strings.Cut(strings.TrimPrefix(name, location.Scheme), "/")
	if strings.ContainsAny(bucket, ":@") || strings.Contains(name, "?") { // the address may have a secret
		return address{}, errors.New("the address of a bucket can't have a port, keys or options: " + form +
			", and set AWS_ENDPOINT_URL, AWS_REGION, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	switch {
	case !bucketName().MatchString(bucket):
		return address{}, fmt.Errorf("%q has no valid name of a bucket: %s", name, form)
	case slices.Contains(strings.Split(prefix, "/"), ".."), !utf8.ValidString(prefix), strings.ContainsFunc(prefix, unicode.IsControl):
		return address{}, fmt.Errorf("%q has an invalid prefix: use plain text without /../", name)
	case len(prefix) > maxPrefix:
		return address{}, fmt.Errorf("the prefix in bucket %s is too long: use at most %d bytes", bucket, maxPrefix)
	}
	prefix = path.Clean("/" + prefix)[1:]
	if prefix != "" {
		prefix += "/"
	}
	return address{bucket: bucket, prefix: prefix}, nil
}

// hasSecretParts reports whether a URL has a part that could be a password or a token.
func hasSecretParts(url string) bool { return strings.ContainsAny(url, "@?#") }

// Name implements objects.Store.
func (a address) Name() string { return a.nameOf("") }

func (a address) nameOf(key string) string {
	return strings.TrimSuffix(location.Scheme+a.bucket+"/"+a.prefix+key, "/")
}

func (a address) keyOf(key string) *string { return new(a.prefix + key) }
