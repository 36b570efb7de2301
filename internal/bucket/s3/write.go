package s3

import (
	"bytes"
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// maxKeys is how many keys S3 lists or deletes at once.
const maxKeys = 1000

// withMD5 replaces the SDK's checksum by the one that all services accept. Locked buckets demand one.
var withMD5 = sdk.WithAPIOptions(func(stack *middleware.Stack) error {
	if _, err := stack.Initialize.Remove("AWSChecksum:SetupInputContext"); err != nil {
		return err
	}
	return smithyhttp.AddContentChecksumMiddleware(stack)
})

// withoutSHA256 saves a second pass over the content. The signature covers the MD5.
var withoutSHA256 = sdk.WithAPIOptions(v4.SwapComputePayloadSHA256ForUnsignedPayloadMiddleware)

// Create implements objects.Store.
func (c *Client) Create(ctx context.Context, key string, content []byte, lockUntil time.Time) error {
	r := request{verb: "write", key: key, action: "s3:PutObject"}
	input := &sdk.PutObjectInput{Bucket: &c.bucket, Key: c.keyOf(key), IfNoneMatch: new("*")}
	if !lockUntil.IsZero() {
		mode, err := c.mode(ctx)
		if err != nil {
			return err
		}
		if mode != "" {
			r.action += " and s3:PutObjectRetention"
			input.ObjectLockMode = types.ObjectLockMode(mode)
			if byRule := c.Now().Add(time.Duration(c.leastLock.Load())); byRule.After(lockUntil) { // a lock replaces the rule
				lockUntil = byRule
			}
			input.ObjectLockRetainUntilDate = new(wholeSecond(lockUntil))
		}
	}
	return c.do(ctx, r, func() error {
		input.Body = bytes.NewReader(content)
		_, err := c.api.PutObject(ctx, input, withMD5, withoutSHA256)
		return err
	})
}

// Delete implements objects.Store.
func (c *Client) Delete(ctx context.Context, keys []string) error {
	for batch := range slices.Chunk(keys, maxKeys) {
		if err := c.deleteBatch(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

func (c *Client) deleteBatch(ctx context.Context, keys []string) error {
	r := request{verb: "delete objects in", action: "s3:DeleteObject"}
	input := &sdk.DeleteObjectsInput{Bucket: &c.bucket, Delete: &types.Delete{Quiet: new(true)}}
	for _, key := range keys {
		input.Delete.Objects = append(input.Delete.Objects, types.ObjectIdentifier{Key: c.keyOf(key)})
	}
	return c.do(ctx, r, func() error {
		output, err := c.api.DeleteObjects(ctx, input, withMD5)
		if err != nil {
			return err
		}
		for _, e := range output.Errors { // the request succeeds even if each key fails
			if code := aws.ToString(e.Code); code != "NoSuchKey" {
				return c.explainAnswer(r, answerForKey(code, aws.ToString(e.Message)))
			}
		}
		return nil
	})
}

func answerForKey(code, message string) answer {
	a := answer{status: http.StatusInternalServerError, code: code, message: message}
	if code == "AccessDenied" {
		a.status = http.StatusForbidden
	}
	return a
}
