package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"

	"klogfs/internal/base/lazy"
	"klogfs/internal/schema"
)

// compatiblePath matches the URL at which Apicurio answers like Confluent's registry. There it knows only content IDs.
var compatiblePath = lazy.Regexp(`/apis/ccompat/v\d+$`)

// byGlobalID asks Apicurio's own API. Its version 3 still has version 2 of that.
func (s *server) byGlobalID(ctx context.Context, id int32) (registered, error) {
	path := fmt.Sprint("/../../registry/v2/ids/globalIds/", id)
	text, err := request(ctx, s, func(ctx context.Context) (text []byte, err error) {
		if err = s.api.Do(ctx, http.MethodGet, path, nil, &text); isUnknownPath(err) {
			err = schema.ErrNotFound
		}
		return text, err
	})
	if err != nil {
		return registered{}, err
	}
	references, err := get[[]struct{ Name, ArtifactID, Version string }](ctx, s, path+"/references")
	if err != nil {
		return registered{}, err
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
