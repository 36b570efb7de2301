package client

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"klogfs/internal/base/lazy"
	"klogfs/internal/schema"
)

// compatiblePath matches the URL at which Apicurio answers like Confluent's registry. There it knows only content IDs.
var compatiblePath = lazy.Regexp(`/apis/ccompat/v\d+$`)

// byGlobalID asks Apicurio's own API. Its version 3 still has version 2 of that.
func (s *server) byGlobalID(ctx context.Context, id int32) (registered, error) {
	url := compatiblePath().ReplaceAllString(s.url, fmt.Sprint("/apis/registry/v2/ids/globalIds/", id))
	text, err := s.download(ctx, url)
	if err != nil {
		return registered{}, err
	}
	list, err := s.download(ctx, url+"/references")
	if err != nil {
		return registered{}, err
	}
	var references []struct{ Name, ArtifactID, Version string }
	if json.Unmarshal(list, &references) != nil {
		return registered{}, errNoRegistry
	}
	r := registered{Type: typeOf(text), Text: string(text)}
	for _, ref := range references {
		number, err := strconv.Atoi(ref.Version)
		if err != nil {
			return registered{}, fmt.Errorf("reference %.100q: its version %.40q is not a number", ref.Name, ref.Version)
		}
		r.Links = append(r.Links, schema.Link[schema.Version]{Name: ref.Name, To: schema.Version{Subject: ref.ArtifactID, Number: number}})
	}
	return r, nil
}

// download returns the body at a URL, for an API that refuses the content type that the library asks for.
func (s *server) download(ctx context.Context, url string) ([]byte, error) {
	return request(ctx, s, func(ctx context.Context) ([]byte, error) {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return nil, err
		}
		response, err := s.http.Do(r)
		if err != nil {
			return nil, err
		}
		body, err := io.ReadAll(response.Body)
		switch err = cmp.Or(err, response.Body.Close()); {
		case response.StatusCode == http.StatusNotFound && json.Valid(body):
			return nil, schema.ErrNotFound
		case response.StatusCode != http.StatusOK:
			return nil, explainStatus(response.StatusCode)
		}
		return body, err
	})
}

// typeOf returns the language of a schema, which older versions of the API don't tell.
func typeOf(text []byte) schema.Type {
	var top map[string]any
	switch {
	case !json.Valid(text):
		return schema.Protobuf
	case json.Unmarshal(text, &top) == nil && (top["$schema"] != nil || top["type"] == nil || top["type"] == "object"):
		return schema.JSON
	}
	return schema.Avro
}
