# These definitions come before each expression, and replace those of gojq's functions that compare, calculate, or can make a
# huge value in one step. Names with _where_ are in functions.go. Names with _jq_ keep gojq's function, mostly for its errors.
# The definitions of wrappers.go come before these. The operators in this file are gojq's own.

def _where_negate: if _where_is_made then _where_subtract(0; .) else -. end;
def abs: if _where_lt(.; 0) then _where_negate else . end;
def _jq_add: add;
def add:
  _where_checked |
  if _where_has_made then reduce .[] as $x (null; _where_add(.; $x)) else _jq_add end;
def add(f): [f] | add;

def _jq_floor: floor;
def floor: _where_round("floor") // _jq_floor;
def _jq_ceil: ceil;
def ceil: _where_round("ceil") // _jq_ceil;
def _jq_round: round;
def round: _where_round("round") // _jq_round;
def _jq_trunc: trunc;
def trunc: _where_round("trunc") // _jq_trunc;
def _jq_rint: rint;
def rint: _where_round("rint") // _jq_rint;
def _jq_nearbyint: nearbyint;
def nearbyint: _where_round("rint") // _jq_nearbyint;
def _jq_fabs: fabs;
def fabs: if _where_is_made then _where_multiply(abs; 1) else _jq_fabs end;
def finites: select(isfinite);
def normals: select(isnormal);
def _jq_fromdate: fromdate;
def fromdate: _where_seconds // _jq_fromdate;
def fromdateiso8601: fromdate;

def _jq_sort: sort;
def sort: if type == "array" then _sort_by(_where_keys(.)) else _jq_sort end;
def _jq_unique: unique;
def unique: if type == "array" then _unique_by(_where_keys(.)) else _jq_unique end;
def _jq_min: min;
def min: _where_least | _jq_min;
def _jq_max: max;
def max: _where_greatest | _jq_max;
def sort_by(f): _sort_by(_where_keys(map([f])));
def group_by(f): _group_by(_where_keys(map([f])));
def unique_by(f): _unique_by(_where_keys(map([f])));
def min_by(f): _min_by(_where_keys(map([f])));
def max_by(f): _max_by(_where_keys(map([f])));

def IN(s): any(_where_eq(s; .); .);
def IN(source; s): any(_where_eq(source; s); .);
def _jq_indices(x): indices(x);
def indices(x): if type == "array" then _where_indices(x; length) else _jq_indices(x) end;
# This is .[x] for two arrays. Only the result of gojq has a path.
def _where_find(x): indices(x) as $found | .[x] | if . == $found then . else $found end;
def _jq_index(x): index(x);
def index(x): if type == "array" then _where_indices(x; 1)[0] else _jq_index(x) end;
def _jq_rindex(x): rindex(x);
def rindex(x): if type == "array" then indices(x)[-1] else _jq_rindex(x) end;
def _jq_bsearch(x): bsearch(x);
def bsearch(x): if type == "array" then _where_bsearch(x) else _jq_bsearch(x) end;
def _jq_contains(x): contains(x);
def contains($x): _where_contains($x) as $found | if $found == null then _jq_contains($x) else $found end;
def inside($x): . as $part | $x | contains($part);

def _jq_join(x): join(x);
def join($x): _where_joined($x) | _jq_join($x);
def _where_assigned(f): path(f) as $p | getpath($p | _where_path);
def _jq_pick(f): pick(f);
def pick(f): _jq_pick(_where_assigned(f));
def _jq_fromstream(f): fromstream(f);
def fromstream(f): _jq_fromstream(f | (.[0]? | _where_path | empty), .);
