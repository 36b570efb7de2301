package s3test

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"io"
	"iter"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"klogfs/internal/bucket/objects"
)

// service answers the requests of S3 that klogfs makes. It knows access keys, but checks no signature.
type service struct{ *Bucket }

// maxSkew is how far S3 lets the time of a request be off.
const maxSkew = 15 * time.Minute

func (s service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Date", s.Now().UTC().Format(http.TimeFormat))
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	kind, key := classify(r)
	if status, code := s.admit(r, kind, body); code != "" {
		refuse(w, status, code, "")
		return
	}
	switch kind {
	case Get:
		err = s.serveObject(w, r, key)
	case Put:
		until, _ := time.Parse(time.RFC3339, r.Header.Get("X-Amz-Object-Lock-Retain-Until-Date")) // zero without the header
		err = s.put(key, body, r.Header.Get("If-None-Match") == "*", until)
	case List, Versions:
		s.serveListing(w, r, kind == Versions)
	case Delete:
		err = s.serveDelete(w, key, body)
	case LockConfig:
		s.serveLockConfig(w)
	default:
		err = s.serveRetention(w, r, key, body)
	}
	switch {
	case errors.Is(err, objects.ErrNotFound):
		refuse(w, http.StatusNotFound, "NoSuchKey", "")
	case errors.Is(err, objects.ErrExists):
		refuse(w, http.StatusPreconditionFailed, "PreconditionFailed", "")
	case err != nil:
		refuse(w, http.StatusBadRequest, "InvalidRequest", err.Error())
	}
}

// admit returns the code with which a request is refused, or "".
func (s service) admit(r *http.Request, kind Kind, body []byte) (status int, code string) {
	_, credential, _ := strings.Cut(r.Header.Get("Authorization"), "Credential=")
	user, _, _ := strings.Cut(credential, "/")
	bucket, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	signed, err := time.Parse("20060102T150405Z", r.Header.Get("X-Amz-Date"))
	sum := md5.Sum(body)
	switch {
	case user != writerKey && user != readerKey:
		return http.StatusForbidden, "InvalidAccessKeyId"
	case err != nil || s.Now().Sub(signed).Abs() > maxSkew:
		return http.StatusForbidden, "RequestTimeTooSkewed"
	case bucket != BucketName:
		return http.StatusNotFound, "NoSuchBucket"
	case user == readerKey && kind != Get && kind != List && kind != Versions:
		return http.StatusForbidden, "AccessDenied"
	case r.Header.Get("X-Amz-Checksum-Crc32") != "" || r.Header.Get("X-Amz-Trailer") != "": // as some providers do
		return http.StatusBadRequest, "InvalidArgument"
	case len(body) > 0 && r.Header.Get("Content-Md5") != base64.StdEncoding.EncodeToString(sum[:]):
		return http.StatusBadRequest, "InvalidDigest"
	}
	return 0, ""
}

func refuse(w http.ResponseWriter, status int, code, message string) {
	answer(w, status, "Error", struct{ Code, Message string }{code, message})
}

func answer(w http.ResponseWriter, status int, name string, content any) {
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(status)
	_ = xml.NewEncoder(w).EncodeElement(content, xml.StartElement{Name: xml.Name{Local: name}}) // the client may have gone
}

func (s service) serveObject(w http.ResponseWriter, r *http.Request, key string) error {
	v, err := s.get(key, r.URL.Query().Get("versionId"))
	if err != nil {
		return err
	}
	first, _, _ := strings.Cut(strings.TrimPrefix(r.Header.Get("Range"), "bytes="), "-")
	if position, err := strconv.Atoi(first); err == nil && position >= len(v.content) {
		refuse(w, http.StatusRequestedRangeNotSatisfiable, "InvalidRange", "")
		return nil
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	http.ServeContent(w, r, "", v.stored, bytes.NewReader(v.content))
	return nil
}

type entry struct {
	Key          string
	VersionID    string `xml:"VersionId"`
	IsLatest     bool
	LastModified string
	Size         int
	StorageClass any
}

type listing struct {
	IsTruncated                          bool
	NextContinuationToken, NextKeyMarker string `xml:",omitempty"`
	NextVersionIDMarker                  string `xml:"NextVersionIdMarker,omitempty"`
	Contents, Version, DeleteMarker      []entry
}

func (s service) serveListing(w http.ResponseWriter, r *http.Request, versions bool) {
	query := r.URL.Query()
	room, err := strconv.Atoi(query.Get("max-keys"))
	if err != nil || room > maxPage {
		room = maxPage
	}
	after := query.Get("continuation-token") + query.Get("key-marker") + query.Get("start-after")
	var page listing
	var last entry
	for e, deleted := range s.entries(query.Get("prefix"), after, query.Get("version-id-marker")) {
		if !versions && (deleted || !e.IsLatest) {
			continue
		}
		e.StorageClass, _ = s.classes.Load(e.Key)
		switch {
		case room == 0 && versions:
			page.NextKeyMarker = last.Key
			page.NextVersionIDMarker = last.VersionID
		case room == 0:
			page.NextContinuationToken = last.Key
		case !versions:
			page.Contents = append(page.Contents, e)
		case deleted:
			page.DeleteMarker = append(page.DeleteMarker, e)
		default:
			page.Version = append(page.Version, e)
		}
		if room == 0 {
			page.IsTruncated = true
			break
		}
		last = e
		room--
	}
	name := "ListBucketResult"
	if versions {
		name = "ListVersionsResult"
	}
	answer(w, http.StatusOK, name, page)
}

// entries returns the versions after one, each key's newest first, and whether they are delete markers.
func (s service) entries(prefix, afterKey, afterID string) iter.Seq2[entry, bool] {
	return func(yield func(entry, bool) bool) {
		for key, versions := range s.from(max(prefix, afterKey)) {
			if !strings.HasPrefix(key, prefix) {
				return
			}
			end := len(versions)
			if key == afterKey {
				end = max(0, slices.IndexFunc(versions, func(v version) bool { return v.id == afterID }))
			}
			for i, v := range slices.Backward(versions[:end]) {
				stored := v.stored.UTC().Format("2006-01-02T15:04:05.000Z")
				if !yield(entry{Key: key, VersionID: v.id, IsLatest: i == len(versions)-1, LastModified: stored, Size: len(v.content)}, v.deleted) {
					return
				}
			}
		}
	}
}

func (s service) serveDelete(w http.ResponseWriter, key string, body []byte) error {
	if key != "" {
		s.Remove(key)
		return nil
	}
	var request struct {
		Keys []string `xml:"Object>Key"`
	}
	if err := xml.Unmarshal(body, &request); err != nil {
		return err
	}
	if len(request.Keys) > maxPage {
		return errors.New("too many keys")
	}
	s.Remove(request.Keys...)
	answer(w, http.StatusOK, "DeleteResult", struct{}{})
	return nil
}

func (s service) serveLockConfig(w http.ResponseWriter) {
	if !s.hasLocks() {
		refuse(w, http.StatusNotFound, "ObjectLockConfigurationNotFoundError", "")
		return
	}
	answer(w, http.StatusOK, "ObjectLockConfiguration", struct{ ObjectLockEnabled string }{"Enabled"})
}

func (s service) serveRetention(w http.ResponseWriter, r *http.Request, key string, body []byte) error {
	if !r.URL.Query().Has("retention") {
		refuse(w, http.StatusNotImplemented, "NotImplemented", "")
		return nil
	}
	var retention struct {
		Mode            string
		RetainUntilDate time.Time
	}
	id := r.URL.Query().Get("versionId")
	if r.Method == http.MethodGet {
		v, err := s.get(key, id)
		if err == nil {
			retention.Mode = "COMPLIANCE"
			retention.RetainUntilDate = v.locked.UTC()
			answer(w, http.StatusOK, "Retention", retention)
		}
		return err
	}
	if err := xml.Unmarshal(body, &retention); err != nil {
		return err
	}
	longer, err := s.lock(key, id, retention.RetainUntilDate)
	if longer {
		refuse(w, http.StatusForbidden, "AccessDenied", "")
	}
	return err
}
