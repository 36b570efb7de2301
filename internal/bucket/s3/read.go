package s3

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/aws/aws-sdk-go-v2/aws"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"

	"klogfs/internal/bucket/objects"
)

// maxRead is more than any state or block has. It keeps a foreign object from taking all memory.
const maxRead = 2 << 30

// Read implements objects.Store.
func (c *Client) Read(ctx context.Context, key, version string, position, n int64) ([]byte, error) {
	if n == 0 {
		return nil, nil
	}
	r := request{verb: "read", key: key, action: "s3:GetObject"}
	input := &sdk.GetObjectInput{Bucket: &c.bucket, Key: c.keyOf(key)}
	if version != "" {
		r.action = "s3:GetObjectVersion"
		input.VersionId = &version
	}
	if n != objects.Whole {
		input.Range = new(fmt.Sprintf("bytes=%d-%d", position, position+n-1))
	} else if position > 0 {
		input.Range = new(fmt.Sprintf("bytes=%d-", position))
	}
	var content []byte
	err := c.do(ctx, r, func() error {
		output, err := c.api.GetObject(ctx, input)
		if err != nil {
			return err
		}
		defer func() { _ = output.Body.Close() }() // it was only read
		content, err = readRange(output, position, n)
		return err
	})
	if hasCode(err, "InvalidRange") { // the object ends before the position
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return content, nil
}

// readRange reads the bytes that were asked for. A service that ignores Range sends the whole object.
func readRange(output *sdk.GetObjectOutput, position, n int64) ([]byte, error) {
	skip := position
	if sent := aws.ToString(output.ContentRange); sent != "" {
		var first, last int64
		_, err := fmt.Sscanf(sent, "bytes %d-%d", &first, &last)
		if err != nil || first != position || last < first {
			return nil, &failure{text: fmt.Sprintf("the service has sent %.50q instead of the bytes from %d on: check the proxies before it", sent, position)}
		}
		skip = 0
		output.ContentLength = new(last - first + 1) // behind a proxy, only this may tell a cut-off body from a short object
	}
	_, err := io.CopyN(io.Discard, output.Body, skip)
	if errors.Is(err, io.EOF) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if n == objects.Whole {
		n = maxRead + 1
	}
	tooLarge := &failure{text: "the object is too large to be one of klogfs"}
	if output.ContentLength == nil || *output.ContentLength < 0 {
		content, err := io.ReadAll(io.LimitReader(output.Body, n))
		if len(content) > maxRead {
			return nil, tooLarge
		}
		return content, err
	}
	n = min(n, *output.ContentLength-skip)
	if n > maxRead {
		return nil, tooLarge
	}
	content := make([]byte, n)
	_, err = io.ReadFull(output.Body, content)
	return content, err
}
