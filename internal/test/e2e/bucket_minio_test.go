package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/klauspost/compress/zstd"

	"klogfs/internal/bucket/blocks"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
	"klogfs/internal/bucket/objects"
	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
)

// TestBucketOnMinIO uses a real service, with the policies and the lifecycle rule of docs/bucket.md.
func TestBucketOnMinIO(t *testing.T) {
	t.Parallel()
	minio := s3test.StartMinIO(t)
	t.Run("Settings", func(t *testing.T) { testMinIOSettings(t, minio) })
	t.Run("Storage", func(t *testing.T) { testStorage(t, newMinIOBackup(t, minio, "storage", true)) })
	t.Run("Attack", func(t *testing.T) { testAttack(t, newMinIOBackup(t, minio, "attack", true)) })
	t.Run("Renewal", func(t *testing.T) { testRenewal(t, newMinIOBackup(t, minio, "renewal", true)) })
	t.Run("Expiry", func(t *testing.T) { testExpiry(t, newMinIOBackup(t, minio, "expiry", false)) })
}

const mirrorOnce = `klogfs mirror --once --quiet "$CLUSTER" "$BACKUP"`

// minioBackup is the prefix prod in a new bucket, and a cluster for it.
type minioBackup struct {
	*bucketSite
	minio  *s3test.MinIO
	bucket string
	// keys are the mirror's. writer and reader are the settings of commands.
	keys           aws.Credentials
	writer, reader []string
	store          objects.Store
}

func newMinIOBackup(t *testing.T, minio *s3test.MinIO, bucket string, locks bool) *minioBackup {
	b := &minioBackup{bucketSite: newBucketSite(t, minio.Server), minio: minio, bucket: bucket}
	_, err := minio.Admin.CreateBucket(t.Context(), &sdk.CreateBucketInput{Bucket: &bucket, ObjectLockEnabledForBucket: &locks})
	b.check(err)
	policies := jsonOfBucketPage(t, "Permissions", 3)
	address := "s3://" + bucket + "/prod"
	b.keys = minio.User(t, strings.ReplaceAll(policies[0], ":::backups", ":::"+bucket))
	reader := minio.User(t, strings.ReplaceAll(policies[1], ":::backups", ":::"+bucket))
	b.writer = append(minio.EnvOf(b.keys), "BACKUP="+address)
	b.reader = append(minio.EnvOf(reader), "BACKUP="+address)
	b.store = minio.StoreOf(t, address, b.keys)
	if locks {
		rules := new(types.BucketLifecycleConfiguration)
		b.check(json.Unmarshal([]byte(jsonOfBucketPage(t, "Object Lock", 1)[0]), rules))
		_, err := minio.Admin.PutBucketLifecycleConfiguration(t.Context(), &sdk.PutBucketLifecycleConfigurationInput{Bucket: &bucket, LifecycleConfiguration: rules})
		b.check(err)
	}
	return b
}

func jsonOfBucketPage(t *testing.T, heading string, count int) (texts []string) {
	page, err := os.ReadFile(filepath.Join(fixture.Root(t), "docs/bucket.md"))
	for _, block := range console.Blocks(string(page)) {
		if block.Heading == heading && block.Language == "json" {
			texts = append(texts, block.Text)
		}
	}
	if len(texts) != count {
		t.Fatalf("docs/bucket.md has %d blocks of JSON under %q, want %d: %v", len(texts), heading, count, err)
	}
	return texts
}

func (b *minioBackup) check(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

// versions returns all objects, also the hidden ones.
func (b *minioBackup) versions() (all []objects.Info) {
	for info, err := range b.store.Versions(b.t.Context(), "") {
		b.check(err)
		all = append(all, info)
	}
	return all
}

// mark returns the present time for --as-of.
func (b *minioBackup) mark() string {
	now := time.Now().UnixMilli() + 1
	time.Sleep(5 * time.Millisecond)
	return fmt.Sprint("--as-of ", now)
}

// testMinIOSettings has the refusals that need signatures and policies.
func testMinIOSettings(t *testing.T, minio *s3test.MinIO) {
	site := newBucketSite(t, minio.Server)
	backup := "BACKUP=s3://" + s3test.LockedBucket + "/prod"
	for setting, want := range map[string]string{
		"AWS_SECRET_ACCESS_KEY=another-secret": "check AWS_SECRET_ACCESS_KEY",
		"AWS_ACCESS_KEY_ID=unknown":            "doesn't know the access key",
		"AWS_SESSION_TOKEN=another-token":      "AWS_SESSION_TOKEN",
		"AWS_REGION=eu-west-1":                 "set AWS_REGION=us-east-1",
		"BACKUP=s3://missing/prod":             "has no bucket missing",
	} {
		site.refuses(t, append(minio.Env(), backup, setting), mirrorOnce, want)
	}
	for _, action := range []string{"s3:ListBucket", "s3:GetBucketObjectLockConfiguration", "s3:PutObject", "s3:PutObjectRetention"} {
		others := slices.DeleteFunc(slices.Clone(s3test.WriterActions), func(a string) bool { return a == action })
		keys := minio.User(t, s3test.Policy("*", "", others...))
		site.refuses(t, append(minio.EnvOf(keys), backup), mirrorOnce, action+" ")
	}
	for info, err := range minio.StoreOf(t, "s3://"+s3test.LockedBucket, minio.Reader).Versions(t.Context(), "") {
		t.Errorf("the bucket has %+v, %v", info, err)
	}
}

// testAttack lets somebody with the mirror's credentials and key delete and overwrite every object, and forge states.
// The earlier states must be restored as before.
func testAttack(t *testing.T, b *minioBackup) {
	require(t, "age-keygen", "diff")
	b.writer = append(b.writer, "KLOGFS_KEY_FILE=key")
	b.reader = append(b.reader, "KLOGFS_KEY_FILE=key")
	b.must(b.writer, "age-keygen -o key; "+mirrorOnce)
	b.must(b.reader, `klogfs restore "$BACKUP" first`)
	first := b.mark()
	b.must(b.writer, "seq 1001 500000 >> cluster/orders-0/write; echo 700 > cluster/groups/billing/orders-0/offset; "+mirrorOnce)
	b.must(b.reader, `klogfs check --quick "$BACKUP"; klogfs restore "$BACKUP" second`)
	second := b.mark()

	b.attack()

	b.refuses(t, b.reader, `klogfs cat "$BACKUP" orders`, "orders")
	b.refuses(t, b.writer, mirrorOnce, "--as-of")
	b.refuses(t, b.reader, `klogfs check --quick `+second+` "$BACKUP"`, "deleted or overwritten")
	b.must(b.reader, `klogfs restore `+first+` "$BACKUP" first.after
		klogfs restore `+second+` "$BACKUP" second.after
		klogfs cat first.after orders | cmp - <(seq 1000)
		klogfs cat second.after orders | cmp - cluster/orders-0/values
		for state in first second; do
			diff -r $state/orders-0 $state.after/orders-0
		done
		klogfs groups --describe --group billing first.after | grep -w 400
		klogfs groups --describe --group billing second.after | grep -w 700`)
}

func (b *minioBackup) attack() {
	ctx := b.t.Context()
	key, err := os.ReadFile(filepath.Join(b.dir, "key"))
	b.check(err)
	codec, err := format.NewCodec(key, nil)
	b.check(err)
	state, err := history.Newest(ctx, b.store, codec)
	b.check(err)
	keys := credentials.StaticCredentialsProvider{Value: b.keys}
	client := sdk.New(b.minio.Admin.Options(), func(o *sdk.Options) { o.Credentials = keys })
	put := func(key string, content []byte) {
		_, err := client.PutObject(ctx, &sdk.PutObjectInput{Bucket: &b.bucket, Key: new("prod/" + key), Body: bytes.NewReader(content)})
		b.check(err)
	}
	for _, info := range b.versions() {
		name := new("prod/" + info.Key)
		if _, err := client.DeleteObject(ctx, &sdk.DeleteObjectInput{Bucket: &b.bucket, Key: name, VersionId: &info.Version}); err == nil {
			b.t.Errorf("the original of %s could be deleted", info.Key)
		}
		put(info.Key, make([]byte, info.Size))
		b.check(b.store.Delete(ctx, []string{info.Key}))
		put(info.Key, []byte("pay to get this back"))
	}
	state.Shards = nil
	state.Time = state.Time.Add(-time.Hour)
	for _, number := range []int64{1, state.Number, state.Number + 1, format.LastNumber} {
		state.Number = number
		state.Floor = number
		forged, err := codec.SealState(state)
		b.check(err)
		put(format.StateKey(number), forged)
	}
}

// testRenewal makes a renewal due with a longer history. The bucket's default rule has changed the mode meanwhile.
func testRenewal(t *testing.T, b *minioBackup) {
	const day = 24 * time.Hour
	retention := func(info objects.Info) *types.ObjectLockRetention {
		output, err := b.minio.Admin.GetObjectRetention(t.Context(), &sdk.GetObjectRetentionInput{Bucket: &b.bucket, Key: new("prod/" + info.Key)})
		b.check(err)
		return output.Retention
	}
	want := func(info objects.Info, mode types.ObjectLockRetentionMode, period time.Duration) {
		t.Helper()
		if got := retention(info); got.Mode != mode || (time.Until(*got.RetainUntilDate)-period).Abs() > time.Hour {
			t.Errorf("%s is locked in mode %s until %v, want %s for %v", info.Key, got.Mode, got.RetainUntilDate, mode, period)
		}
	}
	b.must(b.writer, mirrorOnce)
	all := b.versions()
	for _, info := range all {
		if info.Key != format.MarkerKey {
			want(info, types.ObjectLockRetentionModeCompliance, 16*day)
		}
	}
	rule := &types.ObjectLockRule{DefaultRetention: &types.DefaultRetention{Mode: types.ObjectLockRetentionModeGovernance, Days: new(int32(1))}}
	config := &types.ObjectLockConfiguration{ObjectLockEnabled: types.ObjectLockEnabledEnabled, Rule: rule}
	_, err := b.minio.Admin.PutObjectLockConfiguration(t.Context(), &sdk.PutObjectLockConfigurationInput{Bucket: &b.bucket, ObjectLockConfiguration: config})
	b.check(err)

	b.must(b.writer, `klogfs mirror --once --quiet --history 30d "$CLUSTER" "$BACKUP"`)
	state, err := history.Newest(t.Context(), b.store, format.Codec{})
	b.check(err)
	reader := blocks.NewReader(b.store, format.Codec{}, blocks.Options{})
	defer reader.Close()
	usage, err := history.UsageOf(t.Context(), reader, state)
	b.check(err)
	renewed := 0
	for _, info := range all {
		if usage[info.Key] != nil {
			want(info, types.ObjectLockRetentionModeCompliance, 62*day)
			renewed++
		}
	}
	if renewed == 0 {
		t.Error("the new state needs no old object")
	}
	want(objects.Info{Key: format.StateKey(state.Number)}, types.ObjectLockRetentionModeGovernance, 62*day)
}

// testExpiry deletes a topic. Its records must leave the bucket, although they share an object with others.
func testExpiry(t *testing.T, b *minioBackup) {
	const mirror = `klogfs mirror --once --quiet --set-aside 0 --history 1s "$CLUSTER" "$BACKUP"`
	hasSecret := func() bool {
		decoder, err := zstd.NewReader(nil)
		b.check(err)
		defer decoder.Close()
		return slices.ContainsFunc(b.versions(), func(info objects.Info) bool {
			if !strings.HasPrefix(info.Key, format.DataPrefix) {
				return false
			}
			object, err := b.store.Read(t.Context(), info.Key, "", 0, objects.Whole)
			b.check(err)
			content, err := decoder.DecodeAll(object, nil)
			b.check(err)
			return bytes.Contains(content, []byte("to be erased"))
		})
	}
	b.must(b.writer, "mkdir cluster/topics/users; echo to be erased >> cluster/users-0/write; "+mirror)
	before := b.mark()
	if !hasSecret() {
		t.Fatal("the record isn't in the bucket")
	}
	b.must(b.writer, "rmdir cluster/topics/users")
	for runs := 0; hasSecret(); runs++ {
		if runs == 8 {
			t.Fatal("the record stays in the bucket")
		}
		b.must(b.writer, "sleep 1.2; "+mirror)
	}
	b.refuses(t, b.reader, `klogfs cat `+before+` "$BACKUP" users`, "its states are from")
	b.must(b.reader, `klogfs check "$BACKUP"; klogfs cat "$BACKUP" orders | cmp - cluster/orders-0/values`)
}
