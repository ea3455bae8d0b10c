package httpapi

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"galgo"
	"galgo/internal/broker/auth"
	"galgo/internal/config"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

const me = "GET /me"

func basic(login string) string {
	return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(login))
}

func TestCredentials(t *testing.T) {
	inRig(t, func(r *rig) {
		r.node.AddUser(t, "ann", "secret", true, nil)
		root, ann := strings.Split(r.token, "."), strings.Split(r.signIn("ann", "secret").token, ".")
		unsigned := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`))
		for header, status := range map[string]int{
			"Authorization: bearer  " + r.token: 200,
			basic("iggy:iggy"):                  200,
			basic("iggy:wrong"):                 401,
			"Authorization: ":                   401,
			"Authorization: Bearer":             401,
			"Authorization: Bearer unknown":     401,
			"Authorization: Bearer a.b.c":       401,
			"Authorization: Bearer " + ann[0] + "." + root[1] + "." + ann[2]: 401,
			"Authorization: Bearer " + unsigned + "." + root[1] + ".":        401,
		} {
			r.want(status, me, "", header)
		}
		r.want(400, "POST /login/iggy/wrong", "")
		r.want(403, send, "a", basic("ann:secret"))
	})
}

// An earlier release gave a witness to the tokens whose logout it could not record for good.
func TestALoginWithAWitnessEndsAtTheUpgrade(t *testing.T) {
	inRig(t, func(r *rig) {
		key := jose.SigningKey{Algorithm: r.tokens.algorithm, Key: r.tokens.keys[0]}
		signer, err := jose.NewSigner(key, nil)
		if err != nil {
			r.Fatal(err)
		}
		var c claims
		payload, _ := base64.RawURLEncoding.DecodeString(strings.Split(r.token, ".")[1])
		if err := json.Unmarshal(payload, &c); err != nil {
			r.Fatal(err)
		}
		for witness, status := range map[string]int{"": 200, "w": 401} {
			c.Login.Witness = witness
			token, _ := jwt.Signed(signer).Claims(c).Serialize()
			r.with(token).want(status, me, "")
		}
	}, func(c *config.Config) { c.HTTP.JWT.EncodingSecret = strings.Repeat("s", 32) })
}

func TestWhatEndsALogin(t *testing.T) {
	ann := galgo.NamedID("ann")
	for name, end := range map[string]func(*rig){
		"time":                      func(*rig) { time.Sleep(time.Hour + 6*time.Second) },
		"logout of a renewed token": func(r *rig) { r.with(r.want(200, "POST /renew/"+r.token, "")).want(200, "POST /logout", "") },
		"another user of the same id": func(r *rig) {
			r.node.AsRoot(r.T, schema.OperationDeleteUser, schema.UserRequest{User: ann})
			r.node.AddUser(r.T, "ann", "secret", true, nil)
		},
		"inactive for a moment": func(r *rig) {
			for _, status := range []galgo.UserStatus{galgo.UserInactive, galgo.UserActive} {
				r.node.AsRoot(r.T, schema.OperationUpdateUser, schema.UpdateUserRequest{User: ann, Status: &status})
			}
		},
		"password": func(r *rig) {
			u, _ := r.node.View().User(ann)
			r.node.AsRoot(r.T, schema.OperationChangePassword, metadata.NewPassword{User: ann, Verified: u.PasswordOp, PasswordHash: u.PasswordHash})
		},
	} {
		t.Run(name, func(t *testing.T) {
			inRig(t, func(r *rig) {
				r.node.AddUser(t, "ann", "secret", true, nil)
				r = r.signIn("ann", "secret")
				r.want(200, me, "")
				end(r)
				r.want(401, me, "")
				r.want(401, "POST /renew/"+r.token, "")
				r.signIn("ann", "secret").want(200, me, "")
			})
		})
	}
}

// No operation is committed meanwhile, so the log's clock does not advance.
func TestAnAccessTokenExpiresOnAQuietServer(t *testing.T) {
	inRig(t, func(r *rig) {
		r.end() // Its timers would tick through the years up to the time of the log.
		time.Sleep(time.Until(time.UnixMicro(int64(r.node.Now()))))
		r = newRig(r.T, r.node)
		r.node.AsRoot(t, schema.OperationCreateToken, metadata.NewToken{Name: "job", Expiry: 60e6, Hash: auth.HashToken("raw")})
		r.with("raw").want(200, "POST /grow", "")
		login := r.signIn("token", "raw")
		r.want(200, "POST /renew/"+login.token, "")
		time.Sleep(61 * time.Second)
		r.with("raw").want(401, me, "")
		r.want(401, "POST /login/token/raw", "")
		r.want(401, "POST /renew/"+login.token, "")
		login.want(401, me, "")
	})
}

func TestWhichNodesAcceptAToken(t *testing.T) {
	a, b := strings.Repeat("a", 32), strings.Repeat("b", 32)
	cluster := func(secret, previous string) func(*config.Config) {
		return func(c *config.Config) {
			c.Cluster.Enabled, c.Cluster.Auth = true, config.ClusterAuth{Enabled: secret != "", SharedSecret: secret, PreviousSharedSecret: previous}
		}
	}
	alone := func(encoding, decoding, audience string) func(*config.Config) {
		return func(c *config.Config) {
			c.HTTP.JWT.EncodingSecret, c.HTTP.JWT.DecodingSecret, c.HTTP.JWT.Audience = encoding, decoding, audience
		}
	}
	for name, tt := range map[string]struct {
		first, second func(*config.Config)
		status        int
	}{
		"restart":                {alone("", "", "x"), alone("", "", "x"), 401},
		"replaced secret":        {alone(a, "", "x"), alone(b, a, "x"), 200},
		"other secret":           {alone(a, "", "x"), alone(b, "", "x"), 401},
		"other audience":         {alone(a, "", "x"), alone(a, "", "y"), 401},
		"cluster without secret": {cluster("", ""), cluster("", ""), 200},
		"replaced shared secret": {cluster(a, ""), cluster(b, a), 200},
		"other shared secret":    {cluster(a, ""), cluster(b, ""), 401},
	} {
		t.Run(name, func(t *testing.T) {
			inRig(t, func(r *rig) { newRig(r.T, r.node, tt.second).with(r.token).want(tt.status, me, "") }, tt.first)
		})
	}
}

func TestOtherSitesCannotUseTheWellKnownPassword(t *testing.T) {
	inRig(t, func(r *rig) {
		r.node.AddUser(t, "ann", "secret", true, nil)
		for header, status := range map[string]int{
			"Origin: http://localhost:5173": 200, "Host: [::1]:3000": 200, "Origin: https://app.example": 200,
			"Origin: https://other.example": 403, "Origin: null": 403, "Host: other.example:3000": 403,
		} {
			r.want(status, "POST /login/iggy/iggy", "", header)
			r.want(status, me, "", header, basic("iggy:iggy"))
			r.want(200, "POST /login/ann/secret", "", header)
		}
	}, func(c *config.Config) { c.HTTP.CORS.Origins = []string{"*", "https://app.example"} })
}

// provider is an identity provider that answers without a network.
type provider struct {
	keys    jose.JSONWebKeySet
	fetches int
	down    bool
}

func (p *provider) RoundTrip(*http.Request) (*http.Response, error) {
	p.fetches++
	w := httptest.NewRecorder()
	if p.down {
		w.WriteHeader(http.StatusBadGateway)
	}
	json.NewEncoder(w).Encode(p.keys)
	return w.Result(), nil
}

// rotate replaces the key, and returns a token of the new one.
func (p *provider) rotate(t *testing.T, audience string) string {
	private, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	key := jose.JSONWebKey{Key: private, KeyID: "k"}
	p.keys.Keys = []jose.JSONWebKey{key.Public()}
	signer, _ := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, nil)
	token, err := jwt.Signed(signer).Claims(jwt.Claims{Issuer: "idp", Subject: "0", Audience: jwt.Audience{audience}, Expiry: jwt.NewNumericDate(time.Now().Add(time.Hour))}).Serialize()
	if err != nil {
		t.Fatal(err)
	}
	return token
}

func TestTokensOfATrustedIssuer(t *testing.T) {
	p := new(provider)
	const pause = 10 * time.Second
	inRig(t, func(r *rig) {
		r.issuers.Client.Transport = p
		r.with(p.rotate(t, "other")).want(401, me, "")
		old := r.with(p.rotate(t, "galgo"))
		old.want(401, me, "")
		r.node.AddUser(t, "ann", "secret", true, nil)
		if user := old.want(200, me, ""); user != "1" {
			t.Errorf("the token acts as user %s", user)
		}
		r.want(401, "POST /renew/"+old.token, "")
		next := r.with(p.rotate(t, "galgo"))
		next.want(401, me, "")
		if p.fetches != 1 {
			t.Errorf("%d fetches at one time", p.fetches)
		}
		time.Sleep(pause)
		next.want(200, me, "")
		old.want(401, me, "")
		p.down = true
		time.Sleep(20 * time.Minute)
		next.want(200, me, "")
		r.with(p.rotate(t, "galgo")).want(503, me, "")
	}, func(c *config.Config) {
		c.HTTP.JWT.TrustedIssuers = []config.TrustedIssuer{{Issuer: "idp", Audience: "galgo", JWKSURL: "https://idp.example/keys", UserID: 1}}
	})
}

// The access token may have been deleted at the other nodes, and they would all accept the token of the login.
func TestANodeThatIsCutOffGivesOutNoToken(t *testing.T) {
	inRig(t, func(r *rig) {
		r.node.AsRoot(t, schema.OperationCreateToken, metadata.NewToken{Name: "job", Hash: auth.HashToken("raw")})
		login := r.signIn("token", "raw")
		r.node.Stale.Store(true)
		r.want(503, "POST /login/token/raw", "")
		r.want(503, "POST /renew/"+login.token, "")
	})
}

func TestCredentialsThatEndWhileANodeCatchesUp(t *testing.T) {
	for _, line := range []string{send, "GET /query"} {
		inRig(t, func(r *rig) {
			r.Handle(Route{Pattern: "GET /query", Serve: func(r *Request) error {
				_, err := r.Query()
				return tell(r, nil, err)
			}})
			r.node.AsRoot(t, schema.OperationCreateToken, metadata.NewToken{Name: "job", Hash: auth.HashToken("raw")})
			catchUp := func() {
				r.node.AsRoot(t, schema.OperationDeleteToken, schema.DeleteTokenRequest{Name: "job"})
				r.node.Stale.Store(false)
			}
			if r.node.Stale.Store(true); line == send {
				time.AfterFunc(time.Second, catchUp)
			} else {
				r.node.OnFresh = catchUp
			}
			r.with("raw").want(401, line, "a")
		})
	}
}

func TestALogoutOutlastsItsEntryInTheClientTable(t *testing.T) {
	inRig(t, func(r *rig) {
		r.want(200, "POST /logout", "")
		r.crowdOut()
		r.want(401, me, "")
		r.want(401, "POST /renew/"+r.token, "")
	})
}
