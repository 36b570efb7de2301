package s3

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"golang.org/x/sync/errgroup"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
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

// SetWriting must be called before Create, if at all. With singleWriter, Create needs no conditional writes, but can replace
// an object that somebody else stores at the same moment.
func (c *Client) SetWriting(storage format.Storage, singleWriter bool) {
	c.storage = storage
	c.singleWriter = singleWriter
}

// Create implements objects.Store.
func (c *Client) Create(ctx context.Context, key string, content []byte, lockUntil time.Time) error {
	r := request{verb: "write", key: key, action: "s3:PutObject"}
	input := sdk.PutObjectInput{Bucket: &c.bucket, Key: c.keyOf(key), IfNoneMatch: new("*")}
	input.ServerSideEncryption = types.ServerSideEncryption(c.storage.SSE)
	if c.storage.KMSKey != "" {
		input.SSEKMSKeyId = &c.storage.KMSKey
	}
	if strings.HasPrefix(key, format.DataPrefix) {
		input.StorageClass = types.StorageClass(c.storage.Class)
	}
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
	err := c.do(ctx, r, func() error {
		if c.singleWriter {
			return c.putAlone(ctx, r, input, content)
		}
		return c.put(ctx, input, content)
	})
	if err == nil || errors.Is(err, objects.ErrExists) {
		c.unanswered.Delete(key)
		return err
	}
	return c.adviseWriter(err, input)
}

func (c *Client) put(ctx context.Context, input sdk.PutObjectInput, content []byte) error {
	input.Body = bytes.NewReader(content)
	_, err := c.api.PutObject(ctx, &input, withMD5, withoutSHA256)
	return err
}

// adviseWriter adds the flags that may have caused a refusal. The user may not know those that the backup remembers.
func (c *Client) adviseWriter(err error, input sdk.PutObjectInput) error {
	flags := ""
	add := func(name, value string) {
		if value != "" {
			flags += " " + name + " " + c.quote(value)
		}
	}
	add("--sse", c.storage.SSE)
	add("--sse-kms-key-id", c.storage.KMSKey)
	add("--storage-class", string(input.StorageClass))
	if f, ok := errors.AsType[*failure](err); ok && f.status != 0 && flags != "" {
		err = fmt.Errorf("%w; the request had%s, as given or remembered", err, flags)
	}
	if mayRefuseCondition(err) && !c.singleWriter {
		err = fmt.Errorf("%w; if the service lacks conditional writes (If-None-Match), and only one mirror ever runs, give --single-writer", err)
	}
	return err
}

// Delete implements objects.Store.
func (c *Client) Delete(ctx context.Context, keys []string) error {
	for batch := range slices.Chunk(keys, maxKeys) {
		err := c.deleteBatch(ctx, batch)
		if isUnsupported(err) || hasCode(err, "InvalidArgument") || hasCode(err, "MethodNotAllowed") {
			err = c.deleteEach(ctx, batch)
		}
		if err != nil {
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

// deleteEach is for services that can't delete several objects at once, such as Google's.
func (c *Client) deleteEach(ctx context.Context, keys []string) error {
	const parallel = 16
	requests, ctx := errgroup.WithContext(ctx)
	requests.SetLimit(parallel)
	for _, key := range keys {
		requests.Go(func() error {
			err := c.do(ctx, request{verb: "delete", key: key, action: "s3:DeleteObject"}, func() error {
				_, err := c.api.DeleteObject(ctx, &sdk.DeleteObjectInput{Bucket: &c.bucket, Key: c.keyOf(key)})
				return err
			})
			if errors.Is(err, objects.ErrNotFound) {
				return nil
			}
			return err
		})
	}
	return requests.Wait()
}

func answerForKey(code, message string) answer {
	a := answer{status: http.StatusInternalServerError, code: code, message: message}
	if code == "AccessDenied" {
		a.status = http.StatusForbidden
	}
	return a
}
