package s3

import (
	"context"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
)

// KeyAfter implements objects.Store.
func (c *Client) KeyAfter(ctx context.Context, prefix, after string) (key string, err error) {
	input := &sdk.ListObjectsV2Input{Bucket: &c.bucket, Prefix: c.keyOf(prefix), StartAfter: c.keyOf(after), MaxKeys: new(int32(1))}
	err = c.do(ctx, request{verb: "list", key: prefix, action: "s3:ListBucket"}, func() error {
		output, err := c.api.ListObjectsV2(ctx, input)
		if err == nil && len(output.Contents) > 0 {
			key = strings.TrimPrefix(aws.ToString(output.Contents[0].Key), c.prefix)
		}
		return err
	})
	return key, err
}
