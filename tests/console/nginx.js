// nginx in front of admin ports, with Debian's `gzip on`, and nothing else set but where it listens and keeps its files.
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from './cluster.js';

export const kProxyAddress = '127.0.13.100';
export const kProxyUser = 'gate:open';

/**
 * Port 8080 leads to node 1. Port 8081 has the prefixes /dynamo/ for node 1, /third/ for node 3, and /locked/ for node 5
 * with a password of its own. `admin`: the URL of a node's admin port. Resolves to a function that stops it.
 */
export async function startNginx(program, admin) {
  const directory = mkdtempSync(join(tmpdir(), 'dynamo-nginx-'));
  const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((use) => `${use}_temp_path ${use};`);
  writeFileSync(join(directory, 'users'), `${kProxyUser.replace(':', ':{PLAIN}')}\n`);
  writeFileSync(
    join(directory, 'nginx.conf'),
    `daemon off; master_process off; pid pid; error_log stderr crit; events {}
    http {
      access_log off; gzip on; ${folders.join(' ')}
      server {
        listen ${kProxyAddress}:8080;
        location / { proxy_pass ${admin(1)}; }
      }
      server {
        listen ${kProxyAddress}:8081;
        location /dynamo/ { proxy_pass ${admin(1)}/; }
        location /third/ { proxy_pass ${admin(3)}/; }
        location /locked/ { proxy_pass ${admin(5)}/; auth_basic gate; auth_basic_user_file users; }
      }
    }`,
  );
  const nginx = spawn(program, ['-p', directory, '-c', 'nginx.conf'], { stdio: ['ignore', 'inherit', 'inherit'] });
  const stop = () => {
    nginx.kill('SIGKILL');
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  };
  try {
    await until('nginx answers', async () => (await fetch(`http://${kProxyAddress}:8081/locked/`)).status === 401);
  } catch (error) {
    stop();
    throw error;
  }
  return stop;
}
