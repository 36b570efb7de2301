package e2e

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
)

func mirrorOnceWith(flags string) string {
	return `klogfs mirror --once --quiet ` + flags + ` "$CLUSTER" "$BACKUP"`
}

// testStorage: a backup remembers the settings that the service has taken. Its copies don't inherit them.
func testStorage(t *testing.T, b *minioBackup) {
	require(t, "age-keygen")
	const class = "REDUCED_REDUNDANCY"
	seen := map[string]bool{}
	wantNew := func(prefix string, want format.Storage) {
		t.Helper()
		before := len(seen)
		listing, err := b.minio.Admin.ListObjectsV2(t.Context(), &sdk.ListObjectsV2Input{Bucket: &b.bucket, Prefix: &prefix})
		b.check(err)
		for _, o := range listing.Contents {
			head, err := b.minio.Admin.HeadObject(t.Context(), &sdk.HeadObjectInput{Bucket: &b.bucket, Key: o.Key})
			b.check(err)
			got := format.Storage{SSE: string(head.ServerSideEncryption), Class: string(head.StorageClass)}
			got.KMSKey = strings.TrimPrefix(aws.ToString(head.SSEKMSKeyId), "arn:aws:kms:")
			want := want
			if !strings.Contains(*o.Key, format.DataPrefix) {
				want.Class = ""
			}
			if !seen[*o.Key] && got != want {
				t.Errorf("%s has %+v, want %+v", *o.Key, got, want)
			}
			seen[*o.Key] = true
		}
		if len(seen) == before {
			t.Errorf("%s has no new object", prefix)
		}
	}
	keys := b.minio.User(t, `{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::*"},
		{"Effect": "Deny", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::*",
		 "Condition": {"Null": {"s3:x-amz-server-side-encryption": "true"}}}]}`)
	strict := slices.Concat(b.writer, b.minio.EnvOf(keys))
	b.refuses(t, strict, mirrorOnce, "may demand a certain --sse")
	b.must(strict, `klogfs mirror --once --quiet "$CLUSTER" dir
		klogfs mirror --sse aws:kms --sse-kms-key-id `+s3test.KMSKey+` --storage-class `+class+` dir "$BACKUP"`)
	for flags, want := range map[string]string{
		"--storage-class COLD":            "--storage-class COLD, as given or remembered",
		"--sse-kms-key-id other":          "--sse-kms-key-id other",
		"--storage-class Glacier":         "unreadable",
		"--storage-class deep_archive":    "unreadable",
		"--storage-class 'GLACIER '":      "one word",
		"--sse ''":                        "one word",
		"--sse yes":                       "is not AES256",
		"--sse AES256 --sse-kms-key-id k": "needs --sse aws:kms",
		"--no-object-lock":                "do without --no-object-lock",
	} {
		b.refuses(t, strict, `timeout 5m klogfs mirror `+flags+` "$CLUSTER" "$BACKUP"`, want)
	}
	b.must(strict, "seq 10 >> cluster/orders-0/write; "+mirrorOnce)
	wantNew("prod/", format.Storage{SSE: format.SSEKMS, KMSKey: s3test.KMSKey, Class: class})
	b.must(strict, mirrorOnceWith("--sse AES256")+"; "+mirrorOnce)
	wantNew("prod/", format.Storage{SSE: format.SSES3, Class: class})
	b.must(b.reader, `klogfs check `+b.mark()+` "$BACKUP"; klogfs restore "$BACKUP" restored; test ! -e restored/klogfs-storage.txt`)

	b.must(slices.Concat(b.writer, b.minio.Env()), `age-keygen -o new.key
		klogfs mount --daemon "$BACKUP" mnt
		klogfs mirror --key-file new.key mnt/raw "$BACKUP"2
		klogfs umount mnt
		klogfs mirror --once --key-file new.key "$CLUSTER" "$BACKUP"2
		klogfs cat --key-file new.key "$BACKUP"2 orders | cmp - cluster/orders-0/values`)
	wantNew("prod2/", format.Storage{})
	b.must(b.writer, mirrorOnceWith("--sse none --storage-class STANDARD"))
	wantNew("prod/", format.Storage{})
}

// TestBucketOnPlainService imitates a service that refuses conditions, deletes only single objects, and hides its settings.
func TestBucketOnPlainService(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	server := s3test.Start(t).Behind(t, func(r *http.Request) (int, string) {
		switch {
		case r.Header.Get("If-None-Match") != "", r.URL.Query().Has("delete"):
			return http.StatusNotImplemented, "NotImplemented"
		case r.URL.Query().Has("object-lock"):
			return http.StatusForbidden, "AccessDenied"
		}
		return 0, ""
	})
	server.Bucket.KeepVersions(false)
	site := newBucketSite(t, server)
	env := append(server.Env(), "BACKUP="+server.Address("prod"))
	site.refuses(t, env, mirrorOnce, "give --no-object-lock")
	site.refuses(t, env, mirrorOnceWith("--no-object-lock"), "give --single-writer")
	mirrorUntilSwept(t, site, env, server.Store(t, "prod"), "--no-object-lock --single-writer")
}

// mirrorUntilSwept runs a mirror until its first state has expired, and checks the backup.
func mirrorUntilSwept(t *testing.T, site *bucketSite, env []string, store objects.Store, flags string) {
	fixture.Until(t, func() error {
		site.must(env, mirrorOnceWith(flags+" --history 1s"))
		if _, err := store.Read(t.Context(), format.StateKey(1), "", 0, objects.Whole); !errors.Is(err, objects.ErrNotFound) {
			return errors.Join(errors.New("the first state stays"), err)
		}
		return nil
	})
	site.must(env, `klogfs check --against "$CLUSTER" "$BACKUP"`)
}

// TestBucketOnGarage takes a backup through its life on a real service without conditional writes.
func TestBucketOnGarage(t *testing.T) {
	t.Parallel()
	garage := s3test.StartGarage(t)
	site := newBucketSite(t, garage)
	writer := append(garage.Env(), "BACKUP="+garage.Address("prod"))
	reader := append(garage.ReaderEnv(), "BACKUP="+garage.Address("prod"))
	site.refuses(t, writer, mirrorOnce, "give --single-writer")
	site.must(writer, mirrorOnceWith("--single-writer"))
	first := time.Now().Format(time.RFC3339Nano)
	site.must(writer, `for moment in 0.05 0.1 0.2 0.3 0.5 1 5.2; do
			seq 200000 >> cluster/orders-0/write
			timeout --signal KILL $moment klogfs mirror --single-writer "$CLUSTER" "$BACKUP" || test $? = 137
			klogfs check --quick "$BACKUP"
		done`)
	site.must(reader, `klogfs cat --as-of `+first+` "$BACKUP" orders | cmp - <(seq 1000)`)
	virtual := []string{
		"KLOGFS_S3_ADDRESSING_STYLE=virtual", "AWS_ENDPOINT_URL_S3=http://" + s3test.GarageDomain,
		"HTTP_PROXY=" + garage.URL, "http_proxy=" + garage.URL, "NO_PROXY=", "no_proxy=",
	}
	mirrorUntilSwept(t, site, slices.Concat(writer, virtual), garage.Store(t, "prod"), "--single-writer")
	site.must(reader, `klogfs restore "$BACKUP" restored
		klogfs cat restored orders | cmp - cluster/orders-0/values
		klogfs groups --describe --group billing restored | grep -w 400`)
}
