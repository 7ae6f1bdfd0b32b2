// A web application with sessions in Redis. POST puts an item into the visitor's cart, and each answer is the number of items.
import { createServer } from 'node:http'
import { RedisStore } from 'connect-redis'
import session from 'express-session'
import { createClient } from 'redis'

const [port, redisPort] = process.argv.slice(2).map(Number)
const client = createClient({ socket: { host: '127.0.0.1', port: redisPort } }).on('error', error => console.log(String(error)))
const store = new RedisStore({ client, disableTouch: true })
const sessions = session({ store, secret: 'of all zones', resave: false, saveUninitialized: false })

function serve(request, response) {
  const answer = error => response.writeHead(error ? 503 : 200).end(String(error ?? request.session.items ?? 0))
  sessions(request, response, error => {
    if (response.headersSent) return
    if (error || request.method === 'GET') return answer(error)
    request.session.items = (request.session.items ?? 0) + 1
    request.session.save(answer)
  })
}

client.connect().then(() => createServer({ keepAliveTimeout: 0 }, serve).listen(port, '127.0.0.1'))
