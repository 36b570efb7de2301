package s3

import (
	"log/slog"
	"time"
)

// SetLog replaces the logger.
func (c *Client) SetLog(log *slog.Logger) { c.log = log }

// SetStallLimit shortens the time that a request may move no byte.
func (c *Client) SetStallLimit(d time.Duration) { c.transport.stallLimit = d }

// Endpoint lets a test make sure that its requests stay on this machine.
func (c *Client) Endpoint() string { return c.endpoint }
