// An OpenID provider on loopback whose tokens last one minute: node oidc.mjs PORT CLIENT_KEY.pem
import { createPublicKey, generateKeyPairSync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import Provider from 'oidc-provider';

const [port, clientKeyFile] = process.argv.slice(2);
const signingKey = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ format: 'jwk' });
const clientKey = createPublicKey(readFileSync(clientKeyFile)).export({ format: 'jwk' });
const client = { grant_types: ['client_credentials'], redirect_uris: [], response_types: [] };

new Provider(`http://127.0.0.1:${port}`, {
  jwks: { keys: [{ ...signingKey, kid: '1', use: 'sig', alg: 'RS256' }] },
  scopes: ['kafka'],
  ttl: { ClientCredentials: 60 },
  clients: [
    { ...client, client_id: 'secret', client_secret: 'canary' },
    { ...client, client_id: 'odd', client_secret: 'a+canary%c' },
    { ...client, client_id: 'signed', token_endpoint_auth_method: 'private_key_jwt', jwks: { keys: [clientKey] } },
  ],
  features: {
    devInteractions: { enabled: false },
    clientCredentials: { enabled: true },
    resourceIndicators: {
      enabled: true,
      defaultResource: () => 'urn:kafka',
      getResourceServerInfo: () => ({ scope: 'kafka', audience: 'kafka', accessTokenFormat: 'jwt' }),
    },
  },
}).listen(Number(port), '127.0.0.1');
