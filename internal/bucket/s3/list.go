package s3

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"klogfs/internal/base/lazy"
	"klogfs/internal/bucket/objects"
)

// List implements objects.Store.
func (c *Client) List(ctx context.Context, prefix string, page int) iter.Seq2[objects.Info, error] {
	r := request{verb: "list", key: prefix, action: "s3:ListBucket"}
	size := int32(min(cmp.Or(page, maxKeys), maxKeys))
	return func(yield func(objects.Info, error) bool) {
		input := &sdk.ListObjectsV2Input{Bucket: &c.bucket, Prefix: c.keyOf(prefix), MaxKeys: &size}
		order := keyOrder{prefix: c.prefix + prefix}
		for {
			var output *sdk.ListObjectsV2Output
			err := c.do(ctx, r, func() (err error) {
				output, err = c.api.ListObjectsV2(ctx, input)
				if err != nil {
					return err
				}
				return checkPage(output.IsTruncated, aws.ToString(input.ContinuationToken), aws.ToString(output.NextContinuationToken))
			})
			if err != nil {
				yield(objects.Info{}, err)
				return
			}
			for _, o := range output.Contents {
				if err := order.next(aws.ToString(o.Key)); err != nil {
					yield(objects.Info{}, c.describe(r, err))
					return
				}
				info := objects.Info{Key: order.last[len(c.prefix):], Size: aws.ToInt64(o.Size), Stored: aws.ToTime(o.LastModified)}
				info.Archived = isArchive(o.StorageClass)
				if !yield(info, nil) {
					return
				}
			}
			if !*output.IsTruncated {
				return
			}
			input.ContinuationToken = output.NextContinuationToken
		}
	}
}

// Versions implements objects.Store.
func (c *Client) Versions(ctx context.Context, prefix string) iter.Seq2[objects.Info, error] {
	return func(yield func(objects.Info, error) bool) {
		var same []objects.Info // the versions of a key, which may be on several pages
		flush := func() bool {
			for _, info := range slices.Backward(same) {
				if !yield(info, nil) {
					return false
				}
			}
			same = same[:0]
			return true
		}
		for info, err := range c.newestFirst(ctx, prefix) {
			if isUnsupported(err) && len(same) == 0 {
				c.List(ctx, prefix, maxKeys)(yield)
				return
			}
			if err != nil {
				yield(objects.Info{}, err)
				return
			}
			if len(same) > 0 && same[0].Key != info.Key && !flush() {
				return
			}
			same = append(same, info)
		}
		flush()
	}
}

var multipartETag = lazy.Regexp(`^"?[0-9a-f]{32}-\d+"?$`)

// newestFirst returns the versions in the order of S3, without delete markers.
func (c *Client) newestFirst(ctx context.Context, prefix string) iter.Seq2[objects.Info, error] {
	r := request{verb: "list the versions in", key: prefix, action: "s3:ListBucketVersions"}
	return func(yield func(objects.Info, error) bool) {
		var current types.ObjectVersion
		input := &sdk.ListObjectVersionsInput{Bucket: &c.bucket, Prefix: c.keyOf(prefix)}
		order := keyOrder{prefix: c.prefix + prefix}
		for {
			var output *sdk.ListObjectVersionsOutput
			err := c.do(ctx, r, func() (err error) {
				output, err = c.api.ListObjectVersions(ctx, input)
				if err != nil {
					return err
				}
				if input.KeyMarker == nil && lacksIDs(output.Versions) {
					return &failure{code: "NotImplemented", text: "the versions have no IDs"}
				}
				from := aws.ToString(input.KeyMarker) + aws.ToString(input.VersionIdMarker)
				return checkPage(output.IsTruncated, from, aws.ToString(output.NextKeyMarker)+aws.ToString(output.NextVersionIdMarker))
			})
			if err != nil {
				yield(objects.Info{}, err)
				return
			}
			for _, v := range output.Versions {
				if err := order.next(aws.ToString(v.Key)); err != nil {
					yield(objects.Info{}, c.describe(r, err))
					return
				}
				info := objects.Info{Key: order.last[len(c.prefix):], Size: aws.ToInt64(v.Size), Stored: aws.ToTime(v.LastModified)}
				info.Version = aws.ToString(v.VersionId)
				info.Hidden, err = c.isHidden(ctx, v, &current)
				info.Archived = isArchive(v.StorageClass)
				info.InParts = multipartETag().MatchString(aws.ToString(v.ETag))
				if !yield(info, err) || err != nil {
					return
				}
			}
			if !*output.IsTruncated {
				return
			}
			input.KeyMarker = output.NextKeyMarker
			input.VersionIdMarker = output.NextVersionIdMarker
		}
	}
}

// checkPage refuses an answer that would end a listing early, or never. The SDK takes any web page for an empty listing.
func checkPage(truncated *bool, from, next string) error {
	switch {
	case truncated == nil:
		return &failure{text: "the answer is no listing of S3: check AWS_ENDPOINT_URL"}
	case *truncated && (next == "" || next == from):
		return &failure{text: "the service doesn't say where the listing goes on: use one that supports the listings of S3"}
	}
	return nil
}

// keyOrder checks the keys of a listing. The newest state is the first key, so a wrong order would hide it.
type keyOrder struct{ prefix, last string }

func (o *keyOrder) next(key string) error {
	if key < o.last || !strings.HasPrefix(key, o.prefix) {
		return &failure{text: "the service doesn't list the keys of a prefix in order: use a general purpose bucket, and an endpoint without a bucket's name"}
	}
	o.last = key
	return nil
}
