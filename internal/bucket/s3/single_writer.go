package s3

import (
	"context"
	"errors"
	"net/http"
	"strings"

	sdk "github.com/aws/aws-sdk-go-v2/service/s3"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
)

// putAlone is put for a service that may lack conditional writes. It first looks whether the key is taken: by a writer
// that came while this one was paused, or by an attempt whose answer was lost. A new key for data is random, and so is free.
func (c *Client) putAlone(ctx context.Context, r request, input sdk.PutObjectInput, content []byte) error {
	_, wasSent := c.unanswered.Load(r.key)
	if wasSent || !strings.HasPrefix(r.key, format.DataPrefix) {
		if err := c.checkFree(ctx, r.key); err != nil {
			return err
		}
	}
	c.unanswered.Store(r.key, true)
	if !c.unconditional.Load() { // the condition still protects where it works
		err := c.put(ctx, input, content)
		if err == nil || !mayRefuseCondition(c.explain(r, err)) {
			return err
		}
	}
	input.IfNoneMatch = nil
	err := c.put(ctx, input, content)
	if err == nil {
		c.unconditional.Store(true)
	}
	return err
}

// mayRefuseCondition reports whether the service may lack If-None-Match, or a proxy may have dropped it.
func mayRefuseCondition(err error) bool {
	f, ok := errors.AsType[*failure](err)
	return ok && (isUnsupported(f) || f.code == "SignatureDoesNotMatch" || f.code == "AccessDenied" && f.status == http.StatusBadRequest)
}

// checkFree returns objects.ErrExists if a key has an object. It makes one attempt.
func (c *Client) checkFree(ctx context.Context, key string) error {
	output, err := c.api.GetObject(ctx, &sdk.GetObjectInput{Bucket: &c.bucket, Key: c.keyOf(key)})
	if err == nil {
		_ = output.Body.Close() // the content doesn't matter
		return &failure{kind: objects.ErrExists}
	}
	if f := c.explain(request{action: "s3:GetObject"}, err); f.code != "NoSuchKey" {
		return f
	}
	return nil
}
