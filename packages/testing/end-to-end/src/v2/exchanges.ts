/**
 * v2 API requests and the responses of etcd 3.4, in the order of docs/spec/v2-api.md and in the
 * format of exchange-run.ts. Each section starts from the state left by the previous section.
 */

export const exchangesBySection: { readonly [section: string]: string } = {
  "1. Data": `
GET /v2/keys/
200 {"action":"get","node":{"dir":true}}

PUT /v2/keys/s1/a/b value=x
201 {"action":"set","node":{"key":"/s1/a/b","value":"x","modifiedIndex":@1,"createdIndex":@1}}

GET /v2/keys/s1
200 {"action":"get","node":{"key":"/s1","dir":true,"nodes":[{"key":"/s1/a","dir":true,"modifiedIndex":@1,"createdIndex":@1}],"modifiedIndex":@1,"createdIndex":@1}}

PUT /v2/keys/s1/a prevExist=true&ttl=100
200 {"action":"update","node":{"key":"/s1/a","dir":true,"expiration":"<time>","ttl":<ttl>,"modifiedIndex":@2,"createdIndex":@1},"prevNode":{"key":"/s1/a","dir":true,"modifiedIndex":@1,"createdIndex":@1}}

GET /v2/keys/s1/a
200 {"action":"get","node":{"key":"/s1/a","dir":true,"expiration":"<time>","ttl":<ttl>,"nodes":[{"key":"/s1/a/b","value":"x","modifiedIndex":@1,"createdIndex":@1}],"modifiedIndex":@1,"createdIndex":@1}}

PUT /v2/keys/s1/a prevExist=true&ttl=
200 {"action":"update","node":{"key":"/s1/a","dir":true,"modifiedIndex":@3,"createdIndex":@1},"prevNode":{"key":"/s1/a","dir":true,"expiration":"<time>","ttl":<ttl>,"modifiedIndex":@1,"createdIndex":@1}}
`,
  "2. Requests to /v2/keys": String.raw`
PATCH /v2/keys/s2
Allow: HEAD,GET,PUT,POST,DELETE
405 Method Not Allowed

GET /v2/keysfoo
404 404 page not found

GET /v2/keys//s2
Location: /v2/keys/s2
301 <any>

PUT /v2/keys/s2%2Fb value=1
201 {"action":"set","node":{"key":"/s2/b","value":"1","modifiedIndex":@1,"createdIndex":@1}}

PUT /v2/keys/s2/b?value=query value=body
200 {"action":"set","node":{"key":"/s2/b","value":"body","modifiedIndex":@2,"createdIndex":@2},"prevNode":{"key":"/s2/b","value":"1","modifiedIndex":@1,"createdIndex":@1}}

PUT /v2/keys/s2/json {"value":"x"}
201 {"action":"set","node":{"key":"/s2/json","value":"","modifiedIndex":@3,"createdIndex":@3}}

PUT /v2/keys/s2/text [text/plain] value=x
201 {"action":"set","node":{"key":"/s2/text","value":"","modifiedIndex":@4,"createdIndex":@4}}

DELETE /v2/keys/s2/b prevValue=other
200 {"action":"delete","node":{"key":"/s2/b","modifiedIndex":@5,"createdIndex":@2},"prevNode":{"key":"/s2/b","value":"body","modifiedIndex":@2,"createdIndex":@2}}

PUT /v2/keys/s2/b value=%zz
X-Etcd-Index: 0
X-Raft-Index: none
400 {"errorCode":210,"message":"Invalid POST form","cause":"invalid URL escape \"%zz\"","index":0}

PUT /v2/keys/s2/b prevIndex=x
400 {"errorCode":203,"message":"The given index in POST form is not a number","cause":"invalid value for \"prevIndex\"","index":0}

GET /v2/keys/s2/b?wait=true&waitIndex=x
400 {"errorCode":203,"message":"The given index in POST form is not a number","cause":"invalid value for \"waitIndex\"","index":0}

GET /v2/keys/s2?recursive=x
400 {"errorCode":209,"message":"Invalid field","cause":"invalid value for \"recursive\"","index":0}

GET /v2/keys/s2?sorted=x
400 {"errorCode":209,"message":"Invalid field","cause":"invalid value for \"sorted\"","index":0}

GET /v2/keys/s2?wait=x
400 {"errorCode":209,"message":"Invalid field","cause":"invalid value for \"wait\"","index":0}

PUT /v2/keys/s2/b dir=x
400 {"errorCode":209,"message":"Invalid field","cause":"invalid value for \"dir\"","index":0}

GET /v2/keys/s2?quorum=x
400 {"errorCode":209,"message":"Invalid field","cause":"invalid value for \"quorum\"","index":0}

GET /v2/keys/s2?stream=x
400 {"errorCode":209,"message":"Invalid field","cause":"invalid value for \"stream\"","index":0}

PUT /v2/keys/s2/b?wait=true value=1
400 {"errorCode":209,"message":"Invalid field","cause":"\"wait\" can only be used with GET requests","index":0}

PUT /v2/keys/s2/b prevValue=
400 {"errorCode":201,"message":"PrevValue is Required in POST form","cause":"\"prevValue\" cannot be empty","index":0}

PUT /v2/keys/s2/b noValueOnSuccess=x
400 {"errorCode":209,"message":"Invalid field","cause":"invalid value for \"noValueOnSuccess\"","index":0}

PUT /v2/keys/s2/b ttl=-1
400 {"errorCode":202,"message":"The given TTL in POST form is not a number","cause":"invalid value for \"ttl\"","index":0}

PUT /v2/keys/s2/b ttl=1.5
400 {"errorCode":202,"message":"The given TTL in POST form is not a number","cause":"invalid value for \"ttl\"","index":0}

PUT /v2/keys/s2/b prevExist=x
400 {"errorCode":209,"message":"Invalid field","cause":"invalid value for prevExist","index":0}

PUT /v2/keys/s2/b refresh=x
400 {"errorCode":209,"message":"Invalid field","cause":"invalid value for refresh","index":0}

PUT /v2/keys/s2/b refresh=true&value=x&ttl=5
400 {"errorCode":211,"message":"Value provided on refresh","cause":"A value was provided on a refresh","index":0}

PUT /v2/keys/s2/b refresh=true
400 {"errorCode":212,"message":"A TTL must be provided on refresh","cause":"No TTL value set","index":0}
`,
  "3. Answers": String.raw`
PUT /v2/keys/s3 value=<a&b>
201 {"action":"set","node":{"key":"/s3","value":"\u003ca","modifiedIndex":@1,"createdIndex":@1}}

PUT /v2/keys/s3 value=
200 {"action":"set","node":{"key":"/s3","value":"","modifiedIndex":@2,"createdIndex":@2},"prevNode":{"key":"/s3","value":"\u003ca","modifiedIndex":@1,"createdIndex":@1}}

HEAD /v2/keys/s3
Content-Type: application/json
X-Etcd-Cluster-Id: <id>
X-Etcd-Index: @2
X-Raft-Index: <number>
X-Raft-Term: <number>
200

GET /v2/keys/s3/below
X-Etcd-Cluster-Id: <id>
X-Etcd-Index: @2
X-Raft-Index: none
X-Raft-Term: none
400 {"errorCode":104,"message":"Not a directory","cause":"/s3","index":@2}

PUT /v2/keys/e?noValueOnSuccess=true value=1
201 {"action":"set"}

PUT /v2/keys/e?noValueOnSuccess=true&prevExist=true value=2
200 {"action":"update"}

PUT /v2/keys/e?noValueOnSuccess=true&prevValue=2 value=3
200 {"action":"compareAndSwap"}

DELETE /v2/keys/e?noValueOnSuccess=true
200 {"action":"delete","node":{"key":"/e","modifiedIndex":@6,"createdIndex":@3},"prevNode":{"key":"/e","value":"3","modifiedIndex":@5,"createdIndex":@3}}
`,
  "4. Reads": `
PUT /v2/keys/s4/b value=2
201 {"action":"set","node":{"key":"/s4/b","value":"2","modifiedIndex":@1,"createdIndex":@1}}

PUT /v2/keys/s4/a/c value=1
201 {"action":"set","node":{"key":"/s4/a/c","value":"1","modifiedIndex":@2,"createdIndex":@2}}

PUT /v2/keys/s4/_h/x value=hidden
201 {"action":"set","node":{"key":"/s4/_h/x","value":"hidden","modifiedIndex":@3,"createdIndex":@3}}

GET /v2/keys/s4?sorted=true
200 {"action":"get","node":{"key":"/s4","dir":true,"nodes":[{"key":"/s4/a","dir":true,"modifiedIndex":@2,"createdIndex":@2},{"key":"/s4/b","value":"2","modifiedIndex":@1,"createdIndex":@1}],"modifiedIndex":@1,"createdIndex":@1}}

GET /v2/keys/s4?sorted=true&recursive=true
200 {"action":"get","node":{"key":"/s4","dir":true,"nodes":[{"key":"/s4/a","dir":true,"nodes":[{"key":"/s4/a/c","value":"1","modifiedIndex":@2,"createdIndex":@2}],"modifiedIndex":@2,"createdIndex":@2},{"key":"/s4/b","value":"2","modifiedIndex":@1,"createdIndex":@1}],"modifiedIndex":@1,"createdIndex":@1}}

GET /v2/keys/s4/_h
200 {"action":"get","node":{"key":"/s4/_h","dir":true,"nodes":[{"key":"/s4/_h/x","value":"hidden","modifiedIndex":@3,"createdIndex":@3}],"modifiedIndex":@3,"createdIndex":@3}}

GET /v2/keys/s4/b?quorum=true
200 {"action":"get","node":{"key":"/s4/b","value":"2","modifiedIndex":@1,"createdIndex":@1}}

GET /v2/keys/nope/a
404 {"errorCode":100,"message":"Key not found","cause":"/nope","index":@3}

GET /v2/keys/s4/b/x
400 {"errorCode":104,"message":"Not a directory","cause":"/s4/b","index":@3}
`,
  "5. Writes": `
PUT /v2/keys/message value=hello
201 {"action":"set","node":{"key":"/message","value":"hello","modifiedIndex":@1,"createdIndex":@1}}

PUT /v2/keys/message value=hello2
200 {"action":"set","node":{"key":"/message","value":"hello2","modifiedIndex":@2,"createdIndex":@2},"prevNode":{"key":"/message","value":"hello","modifiedIndex":@1,"createdIndex":@1}}

DELETE /v2/keys/message
200 {"action":"delete","node":{"key":"/message","modifiedIndex":@3,"createdIndex":@2},"prevNode":{"key":"/message","value":"hello2","modifiedIndex":@2,"createdIndex":@2}}

PUT /v2/keys/d dir=true
201 {"action":"set","node":{"key":"/d","dir":true,"modifiedIndex":@4,"createdIndex":@4}}

PUT /v2/keys/d dir=true
403 {"errorCode":102,"message":"Not a file","cause":"/d","index":@4}

PUT /v2/keys/d value=x
403 {"errorCode":102,"message":"Not a file","cause":"/d","index":@4}

PUT /v2/keys/d/e/f value=1
201 {"action":"set","node":{"key":"/d/e/f","value":"1","modifiedIndex":@5,"createdIndex":@5}}

GET /v2/keys/d
200 {"action":"get","node":{"key":"/d","dir":true,"nodes":[{"key":"/d/e","dir":true,"modifiedIndex":@5,"createdIndex":@5}],"modifiedIndex":@4,"createdIndex":@4}}

DELETE /v2/keys/d
403 {"errorCode":102,"message":"Not a file","cause":"/d","index":@5}

DELETE /v2/keys/d?dir=true
403 {"errorCode":108,"message":"Directory not empty","cause":"/d","index":@5}

DELETE /v2/keys/d?recursive=true
200 {"action":"delete","node":{"key":"/d","dir":true,"modifiedIndex":@6,"createdIndex":@4},"prevNode":{"key":"/d","dir":true,"modifiedIndex":@4,"createdIndex":@4}}

POST /v2/keys/q value=j1
201 {"action":"create","node":{"key":"/q/#7","value":"j1","modifiedIndex":@7,"createdIndex":@7}}

POST /v2/keys/q value=j2
201 {"action":"create","node":{"key":"/q/#8","value":"j2","modifiedIndex":@8,"createdIndex":@8}}

GET /v2/keys/q?sorted=true
200 {"action":"get","node":{"key":"/q","dir":true,"nodes":[{"key":"/q/#7","value":"j1","modifiedIndex":@7,"createdIndex":@7},{"key":"/q/#8","value":"j2","modifiedIndex":@8,"createdIndex":@8}],"modifiedIndex":@7,"createdIndex":@7}}

PUT /v2/keys/cas value=one
201 {"action":"set","node":{"key":"/cas","value":"one","modifiedIndex":@9,"createdIndex":@9}}

PUT /v2/keys/cas prevExist=false&value=x
412 {"errorCode":105,"message":"Key already exists","cause":"/cas","index":@9}

PUT /v2/keys/none prevExist=true&value=x
404 {"errorCode":100,"message":"Key not found","cause":"/none","index":@9}

PUT /v2/keys/cas?prevValue=two value=x
412 {"errorCode":101,"message":"Compare failed","cause":"[two != one]","index":@9}

PUT /v2/keys/cas?prevIndex=1 value=x
412 {"errorCode":101,"message":"Compare failed","cause":"[1 != @9]","index":@9}

PUT /v2/keys/cas?prevIndex=1&prevValue=two value=x
412 {"errorCode":101,"message":"Compare failed","cause":"[two != one] [1 != @9]","index":@9}

PUT /v2/keys/cas?prevValue=one&prevIndex=0 value=four
200 {"action":"compareAndSwap","node":{"key":"/cas","value":"four","modifiedIndex":@10,"createdIndex":@9},"prevNode":{"key":"/cas","value":"one","modifiedIndex":@9,"createdIndex":@9}}

PUT /v2/keys/cas value=five
200 {"action":"set","node":{"key":"/cas","value":"five","modifiedIndex":@11,"createdIndex":@11},"prevNode":{"key":"/cas","value":"four","modifiedIndex":@10,"createdIndex":@9}}

PUT /v2/keys/cas/below value=x
400 {"errorCode":104,"message":"Not a directory","cause":"/cas","index":@11}

PUT /v2/keys/cas dir=true
200 {"action":"set","node":{"key":"/cas","dir":true,"modifiedIndex":@12,"createdIndex":@12},"prevNode":{"key":"/cas","value":"five","modifiedIndex":@11,"createdIndex":@11}}

DELETE /v2/keys/cas?prevValue=v
403 {"errorCode":102,"message":"Not a file","cause":"/cas","index":@12}

PUT /v2/keys/cad value=v
201 {"action":"set","node":{"key":"/cad","value":"v","modifiedIndex":@13,"createdIndex":@13}}

DELETE /v2/keys/cad?prevValue=w
412 {"errorCode":101,"message":"Compare failed","cause":"[w != v]","index":@13}

DELETE /v2/keys/cad?prevValue=v
200 {"action":"compareAndDelete","node":{"key":"/cad","modifiedIndex":@14,"createdIndex":@13},"prevNode":{"key":"/cad","value":"v","modifiedIndex":@13,"createdIndex":@13}}

PUT /v2/keys/ value=x
400 {"errorCode":107,"message":"Root is read only","cause":"/","index":@14}

DELETE /v2/keys/?recursive=true
400 {"errorCode":107,"message":"Root is read only","cause":"/","index":@14}
`,
  "6. Time to live": `
PUT /v2/keys/foo value=bar&ttl=500
201 {"action":"set","node":{"key":"/foo","value":"bar","expiration":"<time>","ttl":<ttl>,"modifiedIndex":@1,"createdIndex":@1}}

PUT /v2/keys/foo ttl=500&refresh=true&prevExist=true
200 {"action":"update","node":{"key":"/foo","value":"bar","expiration":"<time>","ttl":<ttl>,"modifiedIndex":@2,"createdIndex":@1},"prevNode":{"key":"/foo","value":"bar","expiration":"<time>","ttl":<ttl>,"modifiedIndex":@1,"createdIndex":@1}}

PUT /v2/keys/foo ttl=&value=bar&prevExist=true
200 {"action":"update","node":{"key":"/foo","value":"bar","modifiedIndex":@3,"createdIndex":@1},"prevNode":{"key":"/foo","value":"bar","expiration":"<time>","ttl":<ttl>,"modifiedIndex":@2,"createdIndex":@1}}

PUT /v2/keys/foo value=bar&ttl=500
200 {"action":"set","node":{"key":"/foo","value":"bar","expiration":"<time>","ttl":<ttl>,"modifiedIndex":@4,"createdIndex":@4},"prevNode":{"key":"/foo","value":"bar","modifiedIndex":@3,"createdIndex":@1}}

PUT /v2/keys/foo value=bar
200 {"action":"set","node":{"key":"/foo","value":"bar","modifiedIndex":@5,"createdIndex":@5},"prevNode":{"key":"/foo","value":"bar","expiration":"<time>","ttl":<ttl>,"modifiedIndex":@4,"createdIndex":@4}}

PUT /v2/keys/dd dir=true
201 {"action":"set","node":{"key":"/dd","dir":true,"modifiedIndex":@6,"createdIndex":@6}}

PUT /v2/keys/dd ttl=300&prevExist=true
200 {"action":"update","node":{"key":"/dd","dir":true,"expiration":"<time>","ttl":<ttl>,"modifiedIndex":@7,"createdIndex":@6},"prevNode":{"key":"/dd","dir":true,"modifiedIndex":@6,"createdIndex":@6}}

PUT /v2/keys/dd ttl=300&prevExist=true
200 {"action":"update","node":{"key":"/dd","dir":true,"expiration":"<time>","ttl":<ttl>,"modifiedIndex":@8,"createdIndex":@6},"prevNode":{"key":"/dd","dir":true,"expiration":"<time>","ttl":<ttl>,"modifiedIndex":@6,"createdIndex":@6}}
`,
  "7. Watches": `
PUT /v2/keys/w/a value=1
201 {"action":"set","node":{"key":"/w/a","value":"1","modifiedIndex":@1,"createdIndex":@1}}

PUT /v2/keys/w/a value=2
200 {"action":"set","node":{"key":"/w/a","value":"2","modifiedIndex":@2,"createdIndex":@2},"prevNode":{"key":"/w/a","value":"1","modifiedIndex":@1,"createdIndex":@1}}

PUT /v2/keys/w/b value=3
201 {"action":"set","node":{"key":"/w/b","value":"3","modifiedIndex":@3,"createdIndex":@3}}

DELETE /v2/keys/w?recursive=true
200 {"action":"delete","node":{"key":"/w","dir":true,"modifiedIndex":@4,"createdIndex":@1},"prevNode":{"key":"/w","dir":true,"modifiedIndex":@1,"createdIndex":@1}}

GET /v2/keys/w/a?wait=true&waitIndex=@1
200 {"action":"set","node":{"key":"/w/a","value":"1","modifiedIndex":@1,"createdIndex":@1}}

GET /v2/keys/w/a?wait=true&waitIndex=@2
200 {"action":"set","node":{"key":"/w/a","value":"2","modifiedIndex":@2,"createdIndex":@2},"prevNode":{"key":"/w/a","value":"1","modifiedIndex":@1,"createdIndex":@1}}

GET /v2/keys/w?wait=true&recursive=true&waitIndex=@3
200 {"action":"set","node":{"key":"/w/b","value":"3","modifiedIndex":@3,"createdIndex":@3}}

GET /v2/keys/w/b?wait=true&waitIndex=@4
200 {"action":"delete","node":{"key":"/w","dir":true,"modifiedIndex":@4,"createdIndex":@1},"prevNode":{"key":"/w","dir":true,"modifiedIndex":@1,"createdIndex":@1}}

GET /v2/keys/w/b?wait=true&quorum=true
404 {"errorCode":100,"message":"Key not found","cause":"/w","index":@4}
`,
  "9. Members and statistics": `
GET /v2/members
200 {"members":[{"id":"<id>","name":"m1","peerURLs":["http://127.0.0.1:<number>"],"clientURLs":["http://127.0.0.1:<number>"]}]}

GET /v2/members/leader
200 {"id":"<id>","name":"m1","peerURLs":["http://127.0.0.1:<number>"],"clientURLs":["http://127.0.0.1:<number>"]}

GET /v2/members/1234
404 {"message":"Not found"}

POST /v2/members {"peerURLs":["foo"]}
400 {"message":"URL scheme must be http, https, unix, or unixs: foo"}

POST /v2/members {"peerURLs":[]}
400 {"message":"no valid URLs given"}

POST /v2/members {"peerURLs":["http://127.0.0.1:1/path"]}
400 {"message":"URL must not contain a path: http://127.0.0.1:1/path"}

POST /v2/members [text/plain] {"peerURLs":["http://127.0.0.1:1"]}
415 {"message":"Bad Content-Type text/plain, accept application/json"}

PUT /v2/members/1234 {"peerURLs":["http://127.0.0.1:1"]}
404 {"message":"No such member: 1234"}

PUT /v2/members/zz {"peerURLs":["http://127.0.0.1:1"]}
404 {"message":"No such member: zz"}

DELETE /v2/members/1234
404 {"message":"No such member: 1234"}

HEAD /v2/members
Allow: GET,POST,DELETE,PUT
405

GET /v2/machines
200 http://127.0.0.1:<number>

POST /v2/machines
Allow: GET,HEAD
405 Method Not Allowed

GET /v2/stats/leader
200 {"leader":"<id>","followers":{}}

GET /v2/stats/self
200 {"name":"m1","id":"<id>","state":"StateLeader","startTime":"<any>","leaderInfo":{"leader":"<id>","uptime":"<any>","startTime":"<any>"},"recvAppendRequestCnt":0,"sendAppendRequestCnt":0}

GET /v2/stats/store
200 {"getsSuccess":<number>,"getsFail":<number>,"setsSuccess":<number>,"setsFail":<number>,"deleteSuccess":<number>,"deleteFail":<number>,"updateSuccess":<number>,"updateFail":<number>,"createSuccess":<number>,"createFail":<number>,"compareAndSwapSuccess":<number>,"compareAndSwapFail":<number>,"compareAndDeleteSuccess":<number>,"compareAndDeleteFail":<number>,"expireCount":<number>,"watchers":<number>}

PUT /v2/stats/self
Allow: GET
405 Method Not Allowed
`,
  "10. Accounts": `
GET /v2/auth/enable
200 {"enabled":false}

GET /v2/auth/users
200 {"users":null}

GET /v2/auth/roles
200 {"roles":[{"role":"root","permissions":{"kv":{"read":["/*"],"write":["/*"]}}}]}

PUT /v2/auth/enable
409 {"message":"auth: No root user available, please create one"}

PUT /v2/auth/users/root {"user":"root","password":"pw"}
201 {"user":"root","roles":["root"]}

PUT /v2/auth/users/u1 {"user":"u1","password":"pw"}
201 {"user":"u1","roles":null}

PUT /v2/auth/users/u2 {"user":"u2"}
400 {"message":"auth: Cannot create user u2 with an empty password"}

PUT /v2/auth/users/u1 {"user":"other","password":"pw"}
400 {"message":"User JSON name does not match the name in the URL"}

PUT /v2/auth/roles/r2 {"role":"r2"}
201 {"role":"r2","permissions":{"kv":{"read":null,"write":null}}}

PUT /v2/auth/roles/r2 {"role":"r2"}
409 {"message":"auth: Role r2 already exists."}

PUT /v2/auth/roles/r3 {"role":"r3","permissions":{"kv":{"read":"/*"}}}
400 {"message":"Invalid JSON in request body."}

PUT /v2/auth/roles/r3 {"Role":"r3","permissions":{"KV":{"Read":["/*"]}}}
201 {"role":"r3","permissions":{"kv":{"read":["/*"],"write":null}}}

DELETE /v2/auth/roles/r3
200

PUT /v2/auth/roles/root {"role":"root"}
403 {"message":"auth: Cannot modify role root: is root role."}

PUT /v2/auth/roles/r2 {"role":"r2","grant":{"kv":{"read":["/free/*"],"write":["/free/one"]}}}
200 {"role":"r2","permissions":{"kv":{"read":["/free/*"],"write":["/free/one"]}}}

PUT /v2/auth/roles/r2 {"role":"r2","grant":{"kv":{"read":["/free/*"]}}}
409 {"message":"auth: Granting duplicate read permission /free/*"}

PUT /v2/auth/roles/r2 {"role":"r2","revoke":{"kv":{"read":["/none"]}}}
400 {"message":"auth: Role not updated. Use grant/revoke to update the role."}

PUT /v2/auth/users/u1 {"user":"u1","grant":["r2"]}
200 {"user":"u1","roles":["r2"]}

PUT /v2/auth/users/u1 {"user":"u1","grant":["r2"]}
409 {"message":"auth: Granting duplicate role r2 for user u1"}

PUT /v2/auth/users/u1 {"user":"u1"}
400 {"message":"auth: User not updated. Use grant/revoke/password to update the user."}

PUT /v2/auth/users/u3 {"user":"u3","password":"pw","roles":["r2"]}
200 {"user":"u3","roles":["r2"]}

GET /v2/auth/users/u1
200 {"user":"u1","roles":[{"role":"r2","permissions":{"kv":{"read":["/free/*"],"write":["/free/one"]}}}]}

GET /v2/auth/users/none
404 {"message":"auth: User none does not exist."}

PUT /v2/auth/enable
200

PUT /v2/auth/enable
401 {"message":"Insufficient credentials"}

GET /v2/auth/enable
200 {"enabled":true}

GET /v2/auth/users
401 {"message":"Insufficient credentials"}

as root:pw GET /v2/auth/roles/guest
200 {"role":"guest","permissions":{"kv":{"read":["/*"],"write":["/*"]}}}

as root:pw DELETE /v2/auth/roles/guest
200

GET /v2/keys/a
401 {"errorCode":110,"message":"The request requires user authentication","cause":"Insufficient credentials","index":0}

as u1:wrong GET /v2/keys/free/x
401 {"errorCode":110,"message":"The request requires user authentication","cause":"Insufficient credentials","index":0}

as u1:pw PUT /v2/keys/free/one value=1
201 {"action":"set","node":{"key":"/free/one","value":"1","modifiedIndex":@16,"createdIndex":@16}}

as u1:pw PUT /v2/keys/free/two value=1
401 {"errorCode":110,"message":"The request requires user authentication","cause":"Insufficient credentials","index":0}

as u1:pw GET /v2/keys/free/one
200 {"action":"get","node":{"key":"/free/one","value":"1","modifiedIndex":@16,"createdIndex":@16}}

as u1:pw GET /v2/keys/free/?recursive=true
200 {"action":"get","node":{"key":"/free","dir":true,"nodes":[{"key":"/free/one","value":"1","modifiedIndex":@16,"createdIndex":@16}],"modifiedIndex":@16,"createdIndex":@16}}

as u1:pw DELETE /v2/keys/free/one?recursive=true
401 {"errorCode":110,"message":"The request requires user authentication","cause":"Insufficient credentials","index":0}

as u1:pw POST /v2/members {"peerURLs":["http://127.0.0.1:1"]}
401 {"message":"Insufficient credentials"}

as root:pw DELETE /v2/auth/users/root
403 {"message":"auth: Cannot delete root user while auth is enabled."}

as root:pw DELETE /v2/auth/users/u3
200

as root:pw DELETE /v2/auth/users/u3
404 {"message":"auth: User u3 does not exist"}

as root:pw DELETE /v2/auth/roles/r2
200

as root:pw DELETE /v2/auth/roles/r2
404 {"message":"auth: Role r2 doesn't exist."}

as root:pw DELETE /v2/auth/enable
200

DELETE /v2/auth/enable
409 {"message":"auth: already disabled"}
`,
  "11. Discovery": `
GET /v2/keys/_etcd/registry/t/_config/size
404 {"errorCode":100,"message":"Key not found","cause":"/_etcd","index":@0}

PUT /v2/keys/_etcd/registry/t/_config/size value=1
201 {"action":"set","node":{"key":"/_etcd/registry/t/_config/size","value":"1","modifiedIndex":@1,"createdIndex":@1}}

GET /v2/keys/_etcd/registry/t
200 {"action":"get","node":{"key":"/_etcd/registry/t","dir":true,"modifiedIndex":@1,"createdIndex":@1}}

PUT /v2/keys/_etcd/registry/t/1f?prevExist=false value=a=http://127.0.0.1:1
201 {"action":"create","node":{"key":"/_etcd/registry/t/1f","value":"a=http://127.0.0.1:1","modifiedIndex":@2,"createdIndex":@2}}

PUT /v2/keys/_etcd/registry/t/1f?prevExist=false value=a=http://127.0.0.1:1
412 {"errorCode":105,"message":"Key already exists","cause":"/_etcd/registry/t/1f","index":@2}

GET /v2/keys/_etcd/registry/t
200 {"action":"get","node":{"key":"/_etcd/registry/t","dir":true,"nodes":[{"key":"/_etcd/registry/t/1f","value":"a=http://127.0.0.1:1","modifiedIndex":@2,"createdIndex":@2}],"modifiedIndex":@1,"createdIndex":@1}}
`,
};
