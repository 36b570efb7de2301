package s3

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"klogfs/internal/bucket/objects"
)

// signer leaves out of the signature what proxies rewrite or drop. If-None-Match stays signed, so that no proxy can drop
// it unnoticed.
type signer struct{ next sdk.HTTPSignerV4 }

// SignHTTP implements sdk.HTTPSignerV4.
func (s signer) SignHTTP(ctx context.Context, keys aws.Credentials, r *http.Request, hash, service, region string, at time.Time,
	options ...func(*v4.SignerOptions),
) error {
	query := r.URL.Query()
	query.Del("x-id") // only the SDK knows it, and some services refuse it
	r.URL.RawQuery = query.Encode()
	for _, name := range []string{"Accept-Encoding", "Range", "Amz-Sdk-Invocation-Id", "Amz-Sdk-Request"} {
		if value := r.Header.Get(name); value != "" {
			r.Header.Del(name)
			defer r.Header.Set(name, value)
		}
	}
	return s.next.SignHTTP(ctx, keys, r, hash, service, region, at, options...)
}

// lacksIDs reports whether a listing of versions has a form like Google's, which the SDK can neither use nor continue.
func lacksIDs(versions []types.ObjectVersion) bool {
	return len(versions) > 0 && !slices.ContainsFunc(versions, func(v types.ObjectVersion) bool { return v.VersionId != nil })
}

// isHidden reports whether a version was deleted, or replaced by other bytes. Without conditional writes, a request that was
// given up can arrive after its repetition, which leaves two equal versions. It is called for each version of a listing, and
// keeps the last one in current unless that is hidden.
func (c *Client) isHidden(ctx context.Context, v types.ObjectVersion, current *types.ObjectVersion) (_ bool, err error) {
	isCurrent := aws.ToBool(v.IsLatest)
	if !isCurrent && aws.ToString(v.Key) == aws.ToString(current.Key) {
		isCurrent, err = c.areEqual(ctx, v, *current)
	}
	*current = types.ObjectVersion{}
	if isCurrent {
		*current = v
	}
	if errors.Is(err, objects.ErrUnavailable) {
		return false, err
	}
	return !isCurrent, ctx.Err() // a version that can't be read is a stranger's, and must not stop a restore
}

// areEqual compares two versions. With KMS, equal bytes have different ETags, so it downloads what may be a repetition.
func (c *Client) areEqual(ctx context.Context, older, newer types.ObjectVersion) (bool, error) {
	const signatureLife, largest = 15 * time.Minute, 64 << 20
	size := aws.ToInt64(older.Size)
	switch {
	case size != aws.ToInt64(newer.Size), aws.ToString(older.ETag) == "":
		return false, nil
	case *older.ETag == aws.ToString(newer.ETag):
		return true, nil
	case size > largest, aws.ToTime(newer.LastModified).Sub(aws.ToTime(older.LastModified)) > signatureLife:
		return false, nil
	}
	key := aws.ToString(older.Key)[len(c.prefix):]
	first, err := c.Read(ctx, key, aws.ToString(older.VersionId), 0, objects.Whole)
	if err != nil {
		return false, err
	}
	second, err := c.Read(ctx, key, aws.ToString(newer.VersionId), 0, objects.Whole)
	return err == nil && bytes.Equal(first, second), err
}
