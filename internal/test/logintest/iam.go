package logintest

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"
)

// IAM verifies the messages of AWS_MSK_IAM. It shares no code with klogfs or the AWS SDK.
type IAM struct {
	Region, Host string
	// Keys has the secret key for each access key ID, and Tokens the session token for those that need one.
	Keys, Tokens map[string]string
}

// Verify returns the access key ID that has signed a message.
func (v IAM) Verify(message []byte) (string, error) {
	var m map[string]string
	if err := json.Unmarshal(message, &m); err != nil {
		return "", err
	}
	signed, err := time.Parse("20060102T150405Z", m["x-amz-date"])
	if err != nil || time.Since(signed).Abs() > 15*time.Minute {
		return "", errors.New("the signature has expired")
	}
	id, _, _ := strings.Cut(m["x-amz-credential"], "/")
	scope := []string{signed.Format("20060102"), v.Region, "kafka-cluster", "aws4_request"}
	switch {
	case m["version"] != "2020_10_22" || m["user-agent"] == "" || m["x-amz-expires"] == "":
		return "", errors.New("a field is missing")
	case v.Keys[id] == "" || v.Tokens[id] != m["x-amz-security-token"]:
		return "", errors.New("the access key or its token is invalid")
	}
	query := url.Values{
		"Action": {"kafka-cluster:Connect"}, "X-Amz-Algorithm": {"AWS4-HMAC-SHA256"}, "X-Amz-Credential": {id + "/" + strings.Join(scope, "/")},
		"X-Amz-Date": {m["x-amz-date"]}, "X-Amz-Expires": {m["x-amz-expires"]}, "X-Amz-SignedHeaders": {"host"},
	}
	if token := v.Tokens[id]; token != "" {
		query.Set("X-Amz-Security-Token", token)
	}
	for name := range query {
		if m[strings.ToLower(name)] != query.Get(name) {
			return "", fmt.Errorf("%s is wrong", name)
		}
	}
	request := fmt.Sprintf("GET\n/\n%s\nhost:%s\n\nhost\n%x", strings.ReplaceAll(query.Encode(), "+", "%20"), v.Host, sha256.Sum256(nil))
	text := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", m["x-amz-date"], strings.Join(scope, "/"), sha256.Sum256([]byte(request)))
	sum := []byte("AWS4" + v.Keys[id])
	for _, part := range append(scope, text) {
		mac := hmac.New(sha256.New, sum)
		mac.Write([]byte(part))
		sum = mac.Sum(nil)
	}
	if m["host"] != v.Host || m["x-amz-signature"] != fmt.Sprintf("%x", sum) {
		return "", errors.New("the signature doesn't match")
	}
	return id, nil
}
